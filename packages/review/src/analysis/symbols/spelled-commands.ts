/**
 * Finds the calls that spell out a command in their arguments, such as `redisCommand('SET', key, 1, 'NX')`,
 * and marks them. The later passes then see the command, whatever the function is called.
 */

import { groupBy } from '../../multimap.ts';
import type { Call, Code, SpelledCommand, Unit } from '../../syntax/code.ts';
import { RAW, verbOf, verbOfCall } from '../../syntax/verbs.ts';
import { localsIn, namesIn, walk } from '../../syntax/walk.ts';
import { LOCK, REDIS, words } from '../../vocabulary.ts';
import { markForwarder } from './forwarders.ts';
import { COMMON_NAME, familyOf, type SymbolTable } from './symbols.ts';

/** A client, a context or a label may precede the command's name. */
const MAX_POSITION = 2;
const MAKES_LIST = /^(asList|of|listOf|arrayOf|mutableListOf)$/;
/** Calls that take a command's name only to report it or to assert it. */
const REPORTS =
  /\b(log(ger|ging)?|console|debug|warn|error|print\w*|expect|assert|verify|called|mock|equal)\b/;
/** These take a command's name as a label, unless all of SET … NX follows. */
const MEASURES = /\b(metrics?|labels?|track|record|observe|emit)\b/;
/** Unlike GET, SET and DELETE, these mean nothing outside Redis. */
const REDIS_ONLY = /^(H?INCR(BY)?|[ZS]ADD|P?SETEX|GETSET|B?[LR]POP)$/;

interface Spelling {
  readonly call: Call;
  readonly unit: Unit;
  readonly command: SpelledCommand;
  /** The index of the argument that holds the command's name. */
  readonly position: number;
}
type Resolve = (code: Code) => Code;

export function markSpelledCommands(units: readonly Unit[], symbols: SymbolTable): void {
  const all = units.flatMap((unit) => spellingsIn(unit, symbols));
  const isUnmistakable = ({ call, unit, command }: Spelling): boolean => {
    const callee = words(...namesIn(call.of), call.name);
    if (REPORTS.test(callee) || (MEASURES.test(callee) && verbOf(command.name) !== 'set')) return false;
    return isSetNx(command) || (REDIS_ONLY.test(command.name) && symbols.usesRedis(unit));
  };
  // One unmistakable command shows what the other calls of the same function are.
  for (const same of groupBy(all, calleeOf)) {
    const takesCommands = same.some(isUnmistakable);
    for (const { call, unit, command, position } of same) {
      const isClientCall = RAW.test(call.name) && verbOfCall(call, call.name) !== undefined;
      const forwarders = symbols
        .functions(call.name, unit)
        .filter((fn) => !COMMON_NAME.test(fn.name) || fn.unit === unit || takesCommands || isOnRedis(call))
        .filter((fn) => markForwarder(fn, position, symbols));
      if (forwarders.length > 0 || (takesCommands && !isClientCall)) call.spells = command;
    }
  }
}

const isOnRedis = ({ of }: Call): boolean => REDIS.test(namesIn(of).join(' '));
const calleeOf = ({ call, unit }: Spelling): string => `${familyOf(unit)} ${namesIn(call.of)} ${call.name}`;
const textOf = (code: Code | undefined): string =>
  code?.is === 'constant' && typeof code.value === 'string' ? code.value : '';

/** It has a key and a value, unlike a list of the names of commands or options. */
function isSetNx({ name, operands }: SpelledCommand): boolean {
  const [key = '', ...rest] = operands.map(textOf);
  if (verbOf(key) !== undefined || /^([nxep]x)$/i.test(key)) return false;
  if (verbOf(name) === 'set')
    return operands
      .slice(2)
      .flatMap(namesIn)
      .some((one) => /^nx$/i.test(one));
  const isWordList = [key, ...rest].every((one) => /^[a-z]+$/i.test(one)) && !LOCK.test(key);
  // `wrap('setnx', key, err)`
  const labelsError = namesIn(operands.at(-1)).some((one) => /^err(or)?$/.test(one));
  return /^h?setnx$/i.test(name) && rest.length > 0 && !isWordList && !labelsError;
}

function spellingsIn(unit: Unit, symbols: SymbolTable): Spelling[] {
  const found = new Map<Call, Spelling>();
  for (const { body, owner, parameters } of [
    ...unit.functions,
    { body: unit.top, owner: undefined, parameters: [] },
  ]) {
    // The top-level code also contains the functions, whose variables are their own.
    const locals = body === unit.top ? undefined : localsIn(body);
    const resolve: Resolve = (code) => {
      if (code.is !== 'name' || parameters.some(({ name }) => name === code.name)) return code;
      const value =
        locals?.get(code.name) ?? owner?.fields.get(code.name) ?? symbols.constant(code.name, unit)?.code;
      return value && (itemsOf(value) || /^[a-z]+$/i.test(textOf(value))) ? value : code;
    };
    walk(body, (call) => {
      if (call.is !== 'call' || found.has(call) || itemsOf(call) || isCommandOnKey(call)) return;
      const spelled = commandIn(call, resolve);
      if (spelled !== undefined) found.set(call, { call, unit, ...spelled });
    });
  }
  return [...found.values()];
}

/** `hset(key, 'set', 1)`. A function named `exec` or `multi` may well take commands. */
const isCommandOnKey = ({ name }: Call): boolean => !/^(exec|multi|)$/.test(verbOf(name) ?? '');

function itemsOf(code: Code): readonly Code[] | undefined {
  if (code.is === 'list') return code.items;
  return code.is === 'call' && MAKES_LIST.test(code.name) ? code.args.map(({ value }) => value) : undefined;
}

function commandIn({ args }: Call, resolve: Resolve): Pick<Spelling, 'command' | 'position'> | undefined {
  // `nx=True` counts as the word NX.
  const values = args.map(
    ({ name, value }): Code => (name === 'nx' ? { is: 'constant', value: name, line: value.line } : value),
  );
  for (const [position, value] of values.slice(0, MAX_POSITION + 1).entries()) {
    const items = itemsOf(resolve(value)) ?? inlineWords(value);
    const nested = value.is === 'object' ? value.entries.map(([, one]) => one) : items;
    const batch = nested?.flatMap((one) => commandFrom(itemsOf(one) ?? [], resolve) ?? []);
    const command = commandFrom(items ?? values.slice(position), resolve) ?? batch?.find(isSetNx);
    if (command !== undefined) return { command, position };
  }
  return undefined;
}

function commandFrom([first, ...rest]: readonly Code[], resolve: Resolve): SpelledCommand | undefined {
  if (first === undefined) return undefined;
  // `Command.SET`
  const name = first.is === 'member' && /^[A-Z]+$/.test(first.name) ? first.name : textOf(resolve(first));
  if (!/^[a-z]+$/i.test(name) || verbOf(name) === undefined) return undefined;
  const operands = rest.flatMap((one) => itemsOf(resolve(one)) ?? one).filter(({ is }) => is !== 'function');
  return operands.length > 0 ? { name, operands } : undefined;
}

const INLINE_SET_NX = /^(SET \S+ \S+( [EP]X \S+)? NX( [EP]X \S+)?|SETNX \S*[:{%]\S* \S+)\s*$/;

/** The words of a command in one string, such as `SET lock:${id} 1 NX`. */
function inlineWords(code: Code): Code[] | undefined {
  const written = (part: Code): string =>
    part.is === 'text'
      ? part.parts.map(written).join('')
      : part.is === 'constant'
        ? String(part.value)
        : '{…}';
  const text = written(code);
  return INLINE_SET_NX.test(text)
    ? text
        .trim()
        .split(' ')
        .map((value) => ({ is: 'constant', value, line: code.line }))
    : undefined;
}
