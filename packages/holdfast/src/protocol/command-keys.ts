/** Which words of a user's command are keys. */

/** A command after the checks. Its `keys` are sent before its `args`, which may contain further keys. */
export interface Guarded {
  readonly command: string;
  readonly keys: readonly string[];
  readonly args: readonly string[];
  /** Set if the keys are not all in front: `k` for each of the `keys` and `a` for each of the `args`. */
  readonly layout?: string;
}

type IsKey = (index: number) => boolean;
/** Gets the words after a command's name. */
type KeyFinder = (words: readonly string[]) => IsKey;

/** The keys follow their number, which is at this position. */
function counted(words: readonly string[], at: number, index: number): boolean {
  return index > at && index <= at + Number(words[at]);
}

/** The first word, and the one after STORE or STOREDIST among the options that begin at this position. */
function stored(from: number): KeyFinder {
  return (words) => (index) =>
    index === 0 || (index > from && /^STORE(DIST)?$/i.test(words[index - 1] ?? ''));
}

/** The keys follow STREAMS, among the options that begin at this position. An id for each follows them. */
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

/** Tests positions in `keys` followed by `args`. Undefined for a command that is not in the table. */
function keyTestOf({ command, keys, args }: Guarded): IsKey | undefined {
  return FINDERS.get(command.toUpperCase())?.([...keys, ...args]);
}

/** The first of the `keys` whose position is not that of a key, like `2` in `['ZUNION', 2, 'a', 'b']`. */
export function misplacedKey(command: Guarded): string | undefined {
  const isKey = keyTestOf(command);
  return isKey && command.keys.find((_, i) => !isKey(i));
}

/** Includes the keys among the arguments, like `b` in `['DEL', 'a', 'b']`. */
export function keysOf(command: Guarded): readonly string[] {
  const { keys, args, layout } = command;
  const isKey = layout === undefined && keyTestOf(command);
  return isKey ? [...keys, ...args.filter((_, i) => isKey(keys.length + i))] : keys;
}

/** For a command in the table: `k` for each word after its name that is a key, and `a` for any other. */
export function knownLayout(command: Guarded): string | undefined {
  const isKey = keyTestOf(command);
  if (isKey === undefined) return undefined;
  const length = command.keys.length + command.args.length;
  return Array.from({ length }, (_, i) => (isKey(i) ? 'k' : 'a')).join('');
}

/** Moves every key to `keys`, so that it is declared to the server and gets the client's prefix. */
export function withLayout({ command, keys, args }: Guarded, layout: string): Guarded {
  const words = [...keys, ...args];
  const parts = {
    command,
    keys: words.filter((_, i) => layout[i] === 'k'),
    args: words.filter((_, i) => layout[i] !== 'k'),
  };
  return layout.includes('ak') ? { ...parts, layout } : parts;
}
