/** The server does not store a lease's cooldown, so `ls` can only suspect that nothing else is left. */
import { expect, test } from 'vitest';
import { placeholderEntry } from '../src/inspect/entry.ts';
import { row } from '../src/inspect/ls.ts';

function holderCell(remainingMs: number): string | undefined {
  const lease = { permits: 1, slots: [], fencingToken: 1, heldForMs: 60_000, ttlMs: 15_000, remainingMs };
  const holders = [{ ...lease, holder: { clientId: 'gone' }, missedRenewalMs: 15_000 - remainingMs }];
  return row({ ...placeholderEntry('job', 'lock', ''), held: 1, holders })[3];
}

test('a lease that has missed its renewals is probably cooling down in its last five seconds', () => {
  expect(holderCell(4_000)).toMatch(/NO RENEWAL.*, probably cooling down$/);
  expect(holderCell(6_000)).toMatch(/NO RENEWAL for [^,]*$/);
});
