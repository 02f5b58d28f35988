/**
 * Check C20: callers that pass the same limit never hold more than that together, their slots are below it, and
 * an operator's limit caps them all.
 */
import { breachesOf, type LimitedCall, type Override } from '@holdfast/testkit';
import type { Evidence, ObservedLease } from './evidence.ts';
import type { Violation } from './violation.ts';

/** @param overrides what the operator did, on each of the names */
export function ceiling({ leases, limits }: Evidence, overrides: readonly Override[] = []): Violation[] {
  const granted = new Map(leases.map((lease) => [lease.id, lease]));
  return [...Map.groupBy(limits, ({ name }) => name)].flatMap(([name, all]) => {
    // A stalled server or a stopped process may deliver a request at any later time.
    const calls = all.map((call) => ({ ...call, to: Infinity, held: heldBy(granted.get(call.id)) }));
    return [...breachesOf({ calls, overrides })].map(([rule, detail]): Violation => {
      return { check: 'C20', text: `${name}: ${rule}: ${detail}` };
    });
  });
}

function heldBy(lease: ObservedLease | undefined): LimitedCall['held'] {
  if (lease === undefined || lease.to <= lease.from) return undefined;
  return { from: lease.from, to: lease.to, slots: lease.slots.map(([slot]) => slot) };
}

/** The leases whose callers came, and were served, while one with a lower limit kept waiting. */
export function passes({ leases, limits, waits }: Evidence): ObservedLease[] {
  const limitOf = new Map(limits.map(({ id, limit }) => [id, limit]));
  return leases.filter((lease) =>
    waits.some(
      (wait) =>
        wait.name === lease.name &&
        wait.from + QUEUED_MS < lease.requestedAt &&
        lease.to < wait.to &&
        Number(limitOf.get(wait.id)) < Number(limitOf.get(lease.id)),
    ),
  );
}

/** By then a waiter is usually in the queue. */
const QUEUED_MS = 20;
