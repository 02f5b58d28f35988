/*
 * Tests the audit of overlaps, stale writes and unexplained waits. The run itself takes minutes:
 * `npm run company`.
 */
import { expect, test } from 'vitest';
import { Data } from '../src/data.ts';
import { Ledger } from '../src/ledger.ts';
import type { WorkerEvent } from '../src/protocol.ts';

function ledgerAfter(...events: readonly (WorkerEvent & { at: number; from?: string })[]): Ledger {
  const ledger = new Ledger();
  for (const one of events) ledger.receive({ from: 'somebody', ...one });
  return ledger;
}

const began = (id: string, at: number, more = {}) =>
  ({ is: 'began', what: 'till', id, takes: 1, most: 1, waitedMs: 0, at, ...more }) as const;

test('concurrent holders overlap unless the limit allows them or one was killed', () => {
  expect(ledgerAfter(began('a', 0), began('b', 1)).flush().overlaps).toBe(1);
  expect(ledgerAfter(began('a', 0), { is: 'ended', id: 'a', at: 1 }, began('b', 2)).flush().overlaps).toBe(0);
  expect(ledgerAfter(began('a', 0, { most: 2 }), began('b', 1, { most: 2 })).flush().overlaps).toBe(0);
  const ledger = ledgerAfter({ ...began('a', 0), from: 'killed' });
  ledger.markInactive('killed', 1);
  ledger.receive({ ...began('b', 2), from: 'other' });
  expect(ledger.flush().overlaps).toBe(0);
});

test('reports are applied by timestamp, not by arrival', () => {
  const ended = { is: 'ended', id: 'a', at: 1 } as const;
  expect(ledgerAfter(began('b', 2), began('a', 0), ended).flush().overlaps).toBe(0);
});

test('a write with an older token is refused', () => {
  const data = new Data();
  expect([1, 3, 2, 3].map((token) => data.write('till', token))).toEqual([true, true, false, true]);
  expect(data.write('other', 1)).toBe(true);
});

test('a long wait for an idle resource is unexplained', () => {
  const ended = { is: 'ended', id: 'a', at: 1_000 } as const;
  const next = (at: number) => began('b', at, { waitedMs: at });
  expect(ledgerAfter(began('a', 0), ended, next(9_000)).flush().unexplainedWaits).toBe(0);
  expect(ledgerAfter(began('a', 0), ended, next(12_000)).flush().unexplainedWaits).toBe(1);
});
