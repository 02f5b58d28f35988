/** ZRANGE, by rank or by score. */
import type { Command } from './key-commands.ts';
import { double, integer } from './numbers.ts';
import { syntaxError } from './reply.ts';
import { SortedSet } from './sorted-set.ts';
import { withScores } from './sorted-set-commands.ts';

/** A range of ranks: start inclusive, end exclusive. */
type Range = (set: SortedSet) => [from: number, to: number];

export const zrange: Command = (keyspace, key = '', min = '', max = '', ...rest) => {
  const options = rangeOptions(rest);
  const range = options.byScore ? byScore(min, max) : byPlace(min, max);
  const set = keyspace.sortedSet(key) ?? new SortedSet();
  const [from, to] = range(set);
  const first = from + options.offset;
  const end = options.count < 0 ? to : Math.min(to, first + options.count);
  const found = options.offset < 0 ? [] : set.slice(first, end);
  return options.withScores ? withScores(found) : found.map(({ member }) => member);
};

function rangeOptions(words: readonly string[]) {
  const options = { byScore: false, withScores: false, offset: 0, count: -1 };
  for (let i = 0; i < words.length; i++) {
    const word = words[i]?.toUpperCase();
    if (word === 'BYSCORE') options.byScore = true;
    else if (word === 'WITHSCORES') options.withScores = true;
    else if (word === 'LIMIT' && i + 2 < words.length) {
      options.offset = integer(words[++i] ?? '');
      options.count = integer(words[++i] ?? '');
    } else throw syntaxError();
  }
  if (!options.byScore && options.count !== -1) throw syntaxError();
  return options;
}

function byPlace(min: string, max: string): Range {
  const [first, last] = [integer(min), integer(max)];
  const place = (n: number, size: number) => (n < 0 ? Math.max(0, size + n) : n);
  return ({ size }) => [place(first, size), last < -size ? 0 : place(last, size) + 1];
}

function byScore(min: string, max: string): Range {
  const [low, high] = [bound(min), bound(max)];
  return (set) => [
    set.countBefore(({ score }) => (low.open ? score > low.score : score >= low.score)),
    set.countBefore(({ score }) => (high.open ? score >= high.score : score > high.score)),
  ];
}

/** `(5` is an exclusive bound. */
function bound(text: string) {
  const open = text.startsWith('(');
  return { open, score: double(open ? text.slice(1) : text, 'min or max is not a float') };
}
