/* Tests the audit of overlaps, stale writes and unexplained waits. The run itself takes minutes: `npm run company`. */
import { expect, test } from 'vitest';
import { Books } from '../src/books.ts';
import { Data } from '../src/data.ts';
import type { Happening } from '../src/protocol.ts';

function booksAfter(...happenings: readonly (Happening & { at: number; from?: string })[]): Books {
  const books = new Books();
  for (const one of happenings) books.hear({ from: 'somebody', ...one });
  return books;
}

const began = (id: string, at: number, more = {}) =>
  ({ is: 'began', what: 'till', id, takes: 1, most: 1, waitedMs: 0, at, ...more }) as const;

test('concurrent holders overlap unless the limit allows them or one was killed', () => {
  expect(booksAfter(began('a', 0), began('b', 1)).turn().overlaps).toBe(1);
  expect(booksAfter(began('a', 0), { is: 'ended', id: 'a', at: 1 }, began('b', 2)).turn().overlaps).toBe(0);
  expect(booksAfter(began('a', 0, { most: 2 }), began('b', 1, { most: 2 })).turn().overlaps).toBe(0);
  const books = booksAfter({ ...began('a', 0), from: 'killed' });
  books.still('killed', 1);
  books.hear({ ...began('b', 2), from: 'other' });
  expect(books.turn().overlaps).toBe(0);
});

test('reports are applied by timestamp, not by arrival', () => {
  const ended = { is: 'ended', id: 'a', at: 1 } as const;
  expect(booksAfter(began('b', 2), began('a', 0), ended).turn().overlaps).toBe(0);
});

test('a write with an older token is refused', () => {
  const data = new Data();
  expect([1, 3, 2, 3].map((token) => data.write('till', token))).toEqual([true, true, false, true]);
  expect(data.write('other', 1)).toBe(true);
});

test('a long wait for an idle resource is unexplained', () => {
  const ended = { is: 'ended', id: 'a', at: 1_000 } as const;
  const next = (at: number) => began('b', at, { waitedMs: at });
  expect(booksAfter(began('a', 0), ended, next(9_000)).turn().unexplainedWaits).toBe(0);
  expect(booksAfter(began('a', 0), ended, next(12_000)).turn().unexplainedWaits).toBe(1);
});
