/** Pure operators on abstract values: member access, indexing and addition. */

import { filled } from './builtins.ts';
import { amountAfter, derivedFrom, withAmount } from './expiry-amount.ts';
import { withOrigin } from './expiry-origin.ts';
import {
  collectionOf,
  contains,
  converted,
  FALSE,
  identity,
  isExternalObject,
  lengthOf,
  NULL,
  plain,
  TRUE,
  text,
  unknown,
  type Value,
  withCollectionOf,
} from './value.ts';

export function entry(value: Value, name: string): Value | undefined {
  return value.is === 'object' ? value.entries.findLast(([key]) => key === name)?.[1] : undefined;
}

const UNIT = /^time\.(Millisecond|Second|Minute|Hour)$/;

/** A part of a stored value or reply inherits its abstract value. */
export function memberOf(of: Value, name: string): Value {
  const length = lengthOf(name, of);
  if (length !== undefined) return length;
  const whole = of.is === 'unknown' ? `${of.name}.${name}` : name;
  if (/^(DateTime|DateTimeOffset)\.Now$|\.UtcNow$/.test(whole)) return { is: 'clock' };
  if (/^Boolean\.(TRUE|FALSE)$/.test(whole)) return whole === 'Boolean.TRUE' ? TRUE : FALSE;
  if (of.is === 'unknown')
    return withOrigin(
      withAmount(withCollectionOf(unknown(whole), of), UNIT.test(whole) ? 'positive' : undefined),
      of.origin === 'setting' ? 'setting' : undefined,
    );
  if (of.is === 'object' || of.is === 'instance' || of.is === 'list' || of.is === 'function')
    return unknown(name);
  if (of.is === 'constant') return withAmount(unknown(`${identity(of)}.${name}`), amountAfter(name, of, []));
  return isExternalObject(of) ? unknown(`${identity(of).replace(/[{}]/g, '')}.${name}`) : converted(of);
}

export function part(of: Value = NULL, index: Value = NULL): Value {
  const at = index.is === 'constant' ? index.value : undefined;
  if (of.is === 'list' && typeof at === 'number') return of.items.at(at) ?? unknown(`item ${at}`);
  // The last item stands for all: the loop variable of a loop, or `replies[replies.length - 1]`.
  if (of.is === 'list') return of.items.at(-1) ?? unknown('item');
  if (of.is === 'object') return entry(of, String(at)) ?? unknown(identity(of));
  if (of.is === 'answer') return at === 1 ? of.error : of.value;
  if (of.is === 'unknown') return withCollectionOf(unknown(`${of.name}[${identity(index)}]`), of);
  if (of.is === 'constant' && of.value !== null) return unknown(identity(of));
  return converted(of);
}

/** Concatenation or addition. A time plus a number is a time. */
export function joined(parts: readonly Value[]): Value {
  const values = parts.map(plain);
  const isText = values.some(
    (one) => one.is === 'constant' && typeof one.value === 'string' && one.value !== '',
  );
  const special = values.filter(isSpecial);
  const [first, step] = values;
  if (
    values.length === 2 &&
    first?.is === 'stored' &&
    step?.is === 'constant' &&
    typeof step.value === 'number'
  )
    return { ...first, added: (first.added ?? 0) + step.value };
  if (!isText && special[0] !== undefined)
    return special.length === 1 && !isAge(values) ? special[0] : { is: 'text', parts: values };
  const numbers = values.map((one) =>
    one.is === 'constant' && typeof one.value === 'number' ? one.value : Number.NaN,
  );
  // A single part is a template, not a sum.
  const origin = values.length === 1 ? 'string' : undefined;
  const sum = numbers.reduce((all, one) => all + one, 0);
  if (!Number.isNaN(sum)) return withOrigin({ is: 'constant', value: sum }, origin);
  if (values.every((one) => one.is === 'constant')) return text(values.map(identity).join(''));
  return withOrigin({ is: 'text', parts: values }, origin);
}
/** `now - item.startedAt` */
const isAge = (values: readonly Value[]): boolean =>
  values.some(({ is }) => is === 'clock') && values.some(collectionOf);
const SPECIAL = new Set<Value['is']>(['clock', 'server clock', 'stored', 'count', 'remaining']);
/** TIME replies with two numbers, so a time in milliseconds is a sum already. */
const isSpecial = (value: Value): boolean =>
  SPECIAL.has(value.is) || (value.is === 'text' && contains(value, 'server clock'));

function negated(value: Value): Value {
  if (value.is === 'text' && isSpecial(value)) return { ...value, parts: value.parts.map(negated) };
  const hasSign = value.is === 'count' || value.is === 'stored' || value.is === 'server clock';
  return hasSign ? { ...value, subtracted: !value.subtracted } : value;
}

export function computed(op: string, one: Value, other: Value): Value {
  const [a, b] = [plain(one), plain(other)];
  if (op === '%' && a.is === 'constant' && typeof a.value === 'string') return filled(a.value, [b]);
  if (op === '.' || op === '<<') return joined([a, b]);
  if (a.is === 'constant' && b.is === 'constant') {
    const [x, y] = [Number(a.value), Number(b.value)];
    const result = op === '*' ? x * y : op === '-' ? x - y : op === '/' ? x / y : Number.NaN;
    return Number.isNaN(result)
      ? unknown(`${identity(a)}${op}${identity(b)}`)
      : { is: 'constant', value: result };
  }
  if (a.is === 'stored' && b.is === 'constant' && typeof b.value === 'number')
    return op === '-'
      ? joined([a, { ...b, value: -b.value }])
      : withOrigin(withAmount(a, derivedFrom([a, b])), 'number');
  const whole = joined([a, op === '-' ? negated(b) : b]);
  const known = [a, b].some((one) => isSpecial(one) || contains(one, 'clock') || contains(one, 'stored'));
  return withOrigin(
    known
      ? whole
      : withAmount(withCollectionOf(unknown(`${identity(a)}${op}${identity(b)}`), a, b), derivedFrom([a, b])),
    'number',
  );
}
