/**
 * ioredis-mock checks few arguments and types, so a unit test could pass on writes of which a server fails
 * one. This adds the two common errors: a number that is none, and a key of another type.
 */
import type { Guarded } from '../../protocol/guard.ts';
import type { MockData } from './mock-data.ts';

/** The type that the commands expect of their first key. */
const TYPES: readonly (readonly [names: RegExp, type: string])[] = [
  [/^(GET|INCR|DECR|APPEND|STRLEN|SETBIT|SETRANGE)/i, 'string'],
  [/^H/i, 'hash'],
  [/^(L|RPUSH|RPOP)/i, 'list'],
  [/^S(ADD|REM|POP|MOVE|CARD|\w*MEMBER)/i, 'set'],
  [/^Z(?!\w*STORE)/i, 'zset'],
];

const INTEGER = /^(0|-?[1-9]\d{0,18})$/;
const POSITIVE = /^[1-9]\d{0,18}$/;
const FLOAT = /^[+-]?((\d+\.?\d*|\.\d+)(e[+-]?\d+)?|inf(inity)?)$/i;

/** Gets the words after the key. */
type Numbers = (args: readonly string[]) => readonly string[];
const first: Numbers = (args) => args.slice(0, 1);
const last: Numbers = (args) => args.slice(-1);
const expiry: Numbers = (args) => args.filter((_, i) => i > 1 && /^[EP]X(AT)?$/i.test(args[i - 1] ?? ''));
/** Without its member, the last score counts as an empty one. */
const scores: Numbers = (args) => {
  const pairs = args.slice(args.findIndex((word) => !/^(NX|XX|GT|LT|CH|INCR)$/i.test(word)));
  return pairs.length % 2 === 0 ? pairs.filter((_, i) => i % 2 === 0) : [''];
};

const NUMBERS: readonly (readonly [names: RegExp, Numbers, form: RegExp])[] = [
  [/^(H?INCRBY|DECRBY)$/i, last, INTEGER],
  [/^H?INCRBYFLOAT$/i, last, FLOAT],
  [/^P?EXPIRE(AT)?$/i, first, INTEGER],
  [/^P?SETEX$/i, first, POSITIVE],
  [/^SET$/i, expiry, POSITIVE],
  [/^Z(ADD|INCRBY)$/i, scores, FLOAT],
];

/** Like `MockData.run`, it runs all commands before it returns. */
export async function runStrictly(data: MockData, commands: readonly Guarded[]): Promise<unknown[]> {
  return (await Promise.all(commands.map((command) => runOne(data, command)))).flat();
}

async function runOne(data: MockData, one: Guarded): Promise<unknown[]> {
  const { command, keys } = one;
  const args = [...keys, ...one.args].slice(1);
  for (const [names, numbersIn, form] of NUMBERS)
    if (names.test(command) && !numbersIn(args).every((word) => form.test(word)))
      return ['error', `ERR value is not ${form === FLOAT ? 'a valid float' : 'an integer or out of range'}`];
  const [, expected] = TYPES.find(([names]) => names.test(command)) ?? [];
  if (expected === undefined || keys.length === 0) return await data.run([one]);
  // Awaiting the type first would let other commands in between, so the command runs either way.
  const [, type, ...result] = await data.run([{ command: 'TYPE', keys: keys.slice(0, 1), args: [] }, one]);
  const isOther = type !== expected && TYPES.some(([, known]) => known === type);
  return isOther ? ['error', 'WRONGTYPE Operation against a key holding the wrong kind of value'] : result;
}
