/** Lua in strings: found, and given its KEYS and ARGV in the way of each client. */
import { type Arg, identity, plain, type Value } from './value.ts';

export interface Script {
  readonly source: string;
  /** How many keys it was made for (redigo). */
  readonly keys?: number;
}

const LUA = /redis\.p?call\s*\(/;

export function scriptOf(given: Value): Script | undefined {
  const value = plain(given);
  if (value.is === 'constant')
    return typeof value.value === 'string' && LUA.test(value.value) ? { source: value.value } : undefined;
  if (value.is === 'text') {
    const source = identity(value);
    return LUA.test(source) ? { source } : undefined;
  }
  if (value.is === 'object')
    return value.entries.map(([, one]) => scriptOf(one)).find((one) => one !== undefined);
  if (value.is !== 'made') return undefined;
  const inside = value.args.map((one) => scriptOf(one.value)).find((one) => one !== undefined);
  const keys = value.args
    .map((one) => one.value)
    .find((one) => one.is === 'constant' && typeof one.value === 'number');
  return inside && { ...inside, ...(keys?.is === 'constant' && { keys: Number(keys.value) }) };
}

export interface ScriptArguments {
  readonly keys: readonly Value[];
  readonly args: readonly Value[];
}

export function scriptArguments(given: readonly Arg[], script: Script): ScriptArguments {
  const items = (value: Value | undefined): readonly Value[] =>
    value === undefined
      ? []
      : value.is === 'list'
        ? value.items
        : value.is === 'object'
          ? value.entries.map(([, one]) => one)
          : [value];
  const named = (...names: readonly string[]) => {
    for (const one of given) {
      if (one.name !== undefined && names.includes(one.name)) return items(one.value);
      const inside =
        one.value.is === 'object' ? one.value.entries.find(([key]) => names.includes(key)) : undefined;
      if (inside !== undefined) return items(inside[1]);
    }
    return undefined;
  };
  const keys = named('keys');
  if (keys !== undefined) return { keys, args: named('args', 'argv', 'arguments', 'values') ?? [] };
  const values = given.map(({ value }) => value).filter((one) => one.is !== 'function');
  const isNumber = (value: Value | undefined) => value?.is === 'constant' && typeof value.value === 'number';
  // phpredis: all of them, then how many are keys.
  const [first, second] = values;
  if (first?.is === 'list' && isNumber(second)) return split(first.items, Number(identity(second as Value)));
  // A client or a context may stand before them.
  const at = values.findIndex((one) => one.is === 'list' || isNumber(one));
  if (at < 0) {
    const rest = values.filter(
      (one) => !(one.is === 'unknown' && /conn|client|redis|rdb|ctx|context/i.test(one.name)),
    );
    return split(rest, script.keys ?? 1);
  }
  const start = values[at] as Value;
  const rest = values.slice(at + 1);
  if (start.is === 'list') return { keys: start.items, args: rest.flatMap(items) };
  return split(rest.flatMap(items), Number(identity(start)) || 1);
}

function split(values: readonly Value[], count: number): ScriptArguments {
  return { keys: values.slice(0, count), args: values.slice(count) };
}
