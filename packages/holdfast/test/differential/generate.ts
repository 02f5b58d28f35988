/** Turns a seed into a transaction and the data that it finds. */
import { seededRandom } from '../../../testkit/src/index.ts';
import type { TransactionCommand } from '../../src/index.ts';
import * as templates from './commands.ts';

export interface Word {
  readonly text: string | number;
  /** A shard channel has a slot, as a key does. */
  readonly role?: 'key' | 'shard';
}

export interface Command {
  readonly words: readonly Word[];
  readonly kind: 'valid' | 'malformed' | 'stateful' | 'doubtful';
  /** Whether it is passed as `{ command, keys, args }`. */
  readonly isObject: boolean;
}

export interface Transaction {
  readonly seed: number;
  readonly initial: readonly Command[];
  readonly reads: readonly Command[];
  readonly writes: readonly Command[];
  /** One lock, `all()` of two, or a reentrant lock that is already held. Each takes its own path. */
  readonly under: 'lock' | 'all' | 'reentrant';
  /** What another client sends between the reads and the writes, without the lock. */
  readonly meanwhile: readonly Command[];
  /** A key of the reads with a short life. It is gone before the writes: `meanwhile` deletes it, or it expires. */
  readonly expiring?: string;
}

export const TAG = '{t}';
export const HOUR_MS = 3_600_000;
export const CHANNELS = ['news', 'news', 'secret-news'] as const;
export const SHARD_CHANNEL = `${TAG}:orders`;

type Type = keyof typeof templates.INITIAL;
const TYPES = Object.keys(templates.INITIAL) as Type[];
/** A HyperLogLog is a binary string, and `transact` only reads text. */
const TEXT_TYPES = TYPES.filter((type) => type !== 'hll');

const VALUES: Record<string, readonly (string | number)[]> = {
  $text: [
    '',
    'plain',
    'two words',
    '007',
    '12',
    'OK',
    'error',
    'null',
    '{"a":1}',
    'żółć 🔒',
    'a\r\nb',
    'STORE',
  ],
  $int: [0, 1, 2, -3, 500, '41', 4_000_000_000],
  $float: [0.5, -1.25, 3, '1e3'],
  $member: ['a', 'b', 'c'],
  $id: ['2-1', '3-1', '4-1'],
  // Whole hours, so that the time between two runs is lost in rounding.
  $seconds: [3_600, 7_200, 86_400],
  $date: [Date.UTC(2100, 0), Date.UTC(2101, 0)],
};

const writesFor = (type: Type): string[] =>
  templates.SIMPLE_WRITES.filter((one) => new RegExp(`@(${type}|any)`).test(one));

/** @param oddKeys used now and then in place of any key, such as those that the user may not access */
export function generate(seed: number, oddKeys: readonly string[]): Transaction {
  const random = seededRandom(seed);
  const chance = (probability: number) => random() < probability;
  const pick = <T>(from: readonly T[]) => from[Math.floor(random() * from.length)] as T;
  const some = <T>(least: number, most: number, make: () => T) =>
    Array.from({ length: least + Math.floor(random() * (most - least + 1)) }, make);
  /** Only the keys that the transaction uses are created. */
  const used = new Map<string, Type>();

  function keyOf(wanted: string, kind: Command['kind']): string {
    // The server may not recognise the keys of a malformed command.
    if (oddKeys.length > 0 && chance(0.04) && kind !== 'malformed') return pick(oddKeys);
    if (wanted === 'missing') return `${TAG}:missing`;
    const type = wanted === 'any' || chance(0.02) ? pick(TEXT_TYPES) : (wanted as Type);
    const key = `${TAG}:${type}${pick([1, 2])}`;
    used.set(key, type);
    return key;
  }

  function fill(template: string, kind: Command['kind'] = 'valid', key?: string): Command {
    const words = template.split(' ').map((word, i): Word => {
      if (i === 0) return { text: chance(0.15) ? word.toLowerCase() : word };
      if (word.startsWith('@')) return { text: key ?? keyOf(word.slice(1), kind), role: 'key' };
      if (word === '#shard') return { text: SHARD_CHANNEL, role: 'shard' };
      if (word === '#channel') return { text: pick(CHANNELS) };
      return { text: pick(VALUES[word] ?? [word]) };
    });
    return { words, kind, isObject: words.length === 1 || chance(0.15) };
  }

  function withFault(commands: Command[], probability: number, blocking: readonly string[] = []): Command[] {
    if (!chance(probability)) return commands;
    const [from, kind] = pick([
      [templates.FAILING, 'valid'],
      [templates.MALFORMED, 'malformed'],
      [templates.MALFORMED, 'malformed'],
      [templates.STATEFUL, 'stateful'],
      [[...templates.DOUBTFUL_IN_SCRIPTS, ...blocking], 'doubtful'],
    ] as const);
    commands.splice(Math.floor(random() * (commands.length + 1)), 0, fill(pick(from), kind));
    return commands;
  }

  const create = (key: string, type: Type) => templates.INITIAL[type].map((one) => fill(one, 'valid', key));
  const under = pick(['lock', 'lock', 'lock', 'all', 'reentrant'] as const);

  if (chance(0.08)) {
    const type = pick(['string', 'number', 'list', 'set', 'hash', 'zset'] as const);
    const expiring = `${TAG}:${type}1`;
    const writes = some(1, 2, () => fill(pick(writesFor(type)), 'valid', expiring));
    const reads = [fill('EXISTS @', 'valid', expiring)];
    const meanwhile = chance(0.5) ? [fill('DEL @', 'valid', expiring)] : [];
    return { seed, initial: create(expiring, type), reads, meanwhile, writes, under, expiring };
  }

  const reads = withFault(
    some(0, 3, () => fill(pick(templates.READS))),
    0.06,
  );
  const writes = withFault(
    some(1, 4, () => fill(pick(templates.WRITES))),
    0.35,
    templates.BLOCKING_WRITES,
  );
  const initial = [...used].flatMap(([key, type]) => {
    if (chance(0.15)) return [];
    return [...create(key, type), ...(chance(0.4) ? [fill('EXPIRE @ 36000', 'valid', key)] : [])];
  });
  const disturbed = chance(0.3) ? [...used].filter(() => chance(0.6)) : [];
  const meanwhile = disturbed.flatMap(([key, type]) =>
    some(1, 2, () => fill(chance(0.5) ? 'DEL @' : pick(writesFor(type)), 'valid', key)),
  );
  reads.push(...disturbed.map(([key]) => fill('EXISTS @', 'valid', key)));
  return { seed, initial, reads, meanwhile, writes, under };
}

export const nameOf = ({ words }: Command): string => String(words[0]?.text).toUpperCase();

/** The command as the server should see it. A channel gets no prefix. */
export function onTheWire({ words }: Command, keyPrefix: string): string[] {
  return words.map(({ text, role }) => (role === 'key' ? keyPrefix : '') + text);
}

/** The command as a user passes it to `transact`. */
export function asWritten({ words, isObject }: Command): TransactionCommand {
  const texts = words.map(({ text }) => text);
  if (!isObject) return texts;
  const firstArg = words.findIndex(({ role }, i) => i > 0 && role !== 'key');
  const end = firstArg < 0 ? words.length : firstArg;
  return { command: String(texts[0]), keys: texts.slice(1, end).map(String), args: texts.slice(end) };
}
