import type { Command } from './key-commands.ts';
import type { Keyspace } from './keyspace.ts';
import { double, printed } from './numbers.ts';
import { ReplyError, syntaxError } from './reply.ts';
import { type Entry, SortedSet } from './sorted-set.ts';

const text = (score: number | undefined) => (score === undefined ? null : printed(score, 17));

export const withScores = (entries: readonly Entry[]) =>
  entries.flatMap((entry) => [entry.member, printed(entry.score, 17)]);

const zadd: Command = (keyspace, key = '', ...args) => {
  const flags = new Set<string>();
  while (/^(nx|xx|gt|ch|incr)$/i.test(args[0] ?? '')) flags.add(args.shift()?.toUpperCase() ?? '');
  if (args.length === 0 || args.length % 2 === 1) throw syntaxError();
  if (flags.has('NX') && (flags.has('XX') || flags.has('GT')))
    throw new ReplyError('ERR XX, GT and NX options at the same time are not compatible');
  if (flags.has('INCR')) return increment(keyspace, key, args, flags);
  const entries = pairs(args);
  const found = keyspace.sortedSet(key);
  const set = found ?? new SortedSet();
  const done = entries.map((entry) => put(set, entry, flags));
  if (found === undefined && set.size > 0) keyspace.put(key, set);
  return done.filter((what) => what === 'added' || (what === 'moved' && flags.has('CH'))).length;
};

/** Only the form that the scripts use: one member, and no other flag. */
function increment(keyspace: Keyspace, key: string, args: readonly string[], flags: ReadonlySet<string>) {
  const [entry, ...others] = pairs(args);
  if (entry === undefined || others.length > 0 || flags.size > 1) throw syntaxError();
  const found = keyspace.sortedSet(key);
  const set = found ?? new SortedSet();
  const before = set.score(entry.member);
  const score = before === undefined ? entry.score : before + entry.score;
  if (Number.isNaN(score)) throw new ReplyError('ERR resulting score is not a number (NaN)');
  put(set, { member: entry.member, score }, flags);
  if (found === undefined) keyspace.put(key, set);
  return text(score);
}

function put(
  set: SortedSet,
  { member, score }: Entry,
  flags: ReadonlySet<string>,
): 'added' | 'moved' | 'left' {
  const before = set.score(member);
  if (before === undefined ? flags.has('XX') : flags.has('NX')) return 'left';
  if (before === score || (before !== undefined && flags.has('GT') && score < before)) return 'left';
  set.set(member, score);
  return before === undefined ? 'added' : 'moved';
}

function pairs(args: readonly string[]): Entry[] {
  return Array.from({ length: args.length / 2 }, (_, i) => ({
    score: double(args[2 * i] ?? ''),
    member: args[2 * i + 1] ?? '',
  }));
}

const zrem: Command = (keyspace, key = '', ...members) => {
  const set = keyspace.sortedSet(key);
  const removed = members.filter((member) => set?.delete(member)).length;
  dropEmpty(keyspace, key, set);
  return removed;
};

const zremrangebyscore: Command = (keyspace, key = '', min = '', max = '') => {
  const set = keyspace.sortedSet(key);
  const within = set?.slice(0, set.size).filter(({ score }) => score >= double(min) && score <= double(max));
  return zrem(keyspace, key, ...(within ?? []).map(({ member }) => member));
};

const zpopmin: Command = (keyspace, key = '') => {
  const set = keyspace.sortedSet(key);
  const first = set?.slice(0, 1) ?? [];
  for (const { member } of first) set?.delete(member);
  dropEmpty(keyspace, key, set);
  return withScores(first);
};

function dropEmpty(keyspace: Keyspace, key: string, set: SortedSet | undefined): void {
  if (set?.size === 0) keyspace.delete(key);
}

const zcard: Command = (keyspace, key = '') => keyspace.sortedSet(key)?.size ?? 0;

const zscore: Command = (keyspace, key = '', member = '') => text(keyspace.sortedSet(key)?.score(member));

const zmscore: Command = (keyspace, key = '', ...members) => {
  const set = keyspace.sortedSet(key);
  return members.map((member) => text(set?.score(member)));
};

const zrank: Command = (keyspace, key = '', member = '') => keyspace.sortedSet(key)?.rank(member) ?? null;

export const sortedSetCommands = {
  ZADD: zadd,
  ZREM: zrem,
  ZREMRANGEBYSCORE: zremrangebyscore,
  ZPOPMIN: zpopmin,
  ZCARD: zcard,
  ZSCORE: zscore,
  ZMSCORE: zmscore,
  ZRANK: zrank,
};
