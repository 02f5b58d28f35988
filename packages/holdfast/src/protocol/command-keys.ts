/**
 * Finds the keys among the words of a command that the user passes to `guard()` or `transact()`. These
 * commands run inside a script, so Holdfast has to know their keys: to declare them to the server, to have
 * the client add its key prefix, and to check their Cluster slots. Positions count from 0, after the
 * command's name.
 */
import { ARITIES } from './command-arity.ts';

/**
 * A user's command, validated and converted to strings. Without a `layout`, its words are the `keys` followed
 * by the `args`, and the `args` may contain further keys.
 */
export interface Guarded {
  readonly command: string;
  readonly keys: readonly string[];
  readonly args: readonly string[];
  /**
   * Set if the keys are not all in front. It gives the order of the words, with `k` for the next of the
   * `keys` and `a` for the next of the `args`. `BITOP AND x y` has 'akk'.
   */
  readonly layout?: string;
}

type IsKey = (index: number) => boolean;
/** Takes the words after a command's name, and returns a test for which positions are keys. */
type KeyFinder = (words: readonly string[]) => IsKey;

/** For commands like `ZUNION 2 a b`: the word at `at` is the number of keys, and the keys follow it. */
function counted(words: readonly string[], at: number, index: number): boolean {
  return index > at && index <= at + Number(words[at]);
}

/**
 * For commands like `SORT a STORE b`: the keys are the first word, and the word after STORE or STOREDIST. The
 * options begin at `from`.
 */
function stored(from: number): KeyFinder {
  return (words) => (index) =>
    index === 0 || (index > from && /^STORE(DIST)?$/i.test(words[index - 1] ?? ''));
}

/**
 * For commands like `XREAD STREAMS a b 0 0`: the keys are the first half of the words after STREAMS. The
 * options begin at `from`.
 */
function streams(from: number): KeyFinder {
  return (words) => {
    const at = words.findIndex((word, index) => index >= from && word.toUpperCase() === 'STREAMS');
    return (index) => index > at && index < (at + 1 + words.length) / 2;
  };
}

/**
 * Built-in commands that have several keys, or whose first word is not a key. The server is asked about any
 * others, so this only saves a round trip, and serves users who may not run COMMAND.
 */
const KEY_POSITIONS: readonly (readonly [names: string, KeyFinder])[] = [
  ['PUBLISH SPUBLISH ECHO PING', () => () => false],
  ['MGET DEL UNLINK EXISTS TOUCH PFCOUNT PFMERGE', () => () => true],
  ['SINTER SUNION SDIFF SINTERSTORE SUNIONSTORE SDIFFSTORE', () => () => true],
  ['RENAME RENAMENX COPY LCS ZRANGESTORE GEOSEARCHSTORE', () => (index) => index < 2],
  ['SMOVE LMOVE BLMOVE RPOPLPUSH BRPOPLPUSH', () => (index) => index < 2],
  ['MSET MSETNX', () => (index) => index % 2 === 0],
  ['MSETEX', (words) => (index) => index % 2 === 1 && index < 2 * Number(words[0])],
  ['BITOP', () => (index) => index > 0],
  ['XGROUP XINFO OBJECT MEMORY', () => (index) => index === 1],
  ['BLPOP BRPOP BZPOPMIN BZPOPMAX', (words) => (index) => index < words.length - 1],
  ['ZINTER ZUNION ZDIFF SINTERCARD ZINTERCARD LMPOP ZMPOP', (words) => (index) => counted(words, 0, index)],
  ['BLMPOP BZMPOP', (words) => (index) => counted(words, 1, index)],
  ['ZINTERSTORE ZUNIONSTORE ZDIFFSTORE', (words) => (index) => index === 0 || counted(words, 1, index)],
  ['SORT', stored(1)],
  ['GEORADIUS GEORADIUSBYMEMBER', stored(4)],
  ['XREAD', streams(0)],
  ['XREADGROUP', streams(3)],
];

const FINDERS = new Map(
  KEY_POSITIONS.flatMap(([names, find]) => names.split(' ').map((name) => [name, find] as const)),
);

/**
 * Returns the test for which of the command's words are keys, or `undefined` if the table lacks the command.
 */
function keyTestOf({ command, keys, args }: Guarded): IsKey | undefined {
  return FINDERS.get(command.toUpperCase())?.([...keys, ...args]);
}

/** The first of the `keys` whose position is not that of a key, like `2` in `['ZUNION', 2, 'a', 'b']`. */
export function misplacedKey(command: Guarded): string | undefined {
  const isKey = keyTestOf(command);
  return isKey && command.keys.find((_, i) => !isKey(i));
}

/**
 * Returns all known keys of the command, including those among its `args`, like `b` in `['DEL', 'a', 'b']`.
 */
export function keysOf(command: Guarded): readonly string[] {
  const { keys, args, layout } = command;
  const isKey = layout === undefined && keyTestOf(command);
  return isKey ? [...keys, ...args.filter((_, i) => isKey(keys.length + i))] : keys;
}

/**
 * For a usual command: `k` for each word after its name that is a key, and `a` for any other. If all keys are
 * in front, the `a`s may be left out.
 */
export function knownLayout(command: Guarded): string | undefined {
  const isKey = keyTestOf(command);
  if (isKey === undefined) return ARITIES.has(command.command.toUpperCase()) ? 'k' : undefined;
  const length = command.keys.length + command.args.length;
  return Array.from({ length }, (_, i) => (isKey(i) ? 'k' : 'a')).join('');
}

/** Moves every key to `keys`, so that it is declared to the server and gets the client's prefix. */
export function withLayout(given: Guarded, layout: string): Guarded {
  const { command, keys, args } = given;
  if (layout === 'k' && keys.length === 1) return given;
  const words = [...keys, ...args];
  const parts = {
    command,
    keys: words.filter((_, i) => layout[i] === 'k'),
    args: words.filter((_, i) => layout[i] !== 'k'),
  };
  // The layout is needed only if some key comes after an argument.
  return layout.includes('ak') ? { ...parts, layout } : parts;
}
