/**
 * Check C6 for some of a semaphore's permits: its longest waiter spends at most 250 ms in total beside enough
 * free ones. "Enough" is what the largest waiter wants, since a quorum may queue close callers in any order.
 * The check needs short holds, because a holder can keep a vote for a free slot until its release.
 */
import type { Call, Evidence, ObservedLease } from './evidence.ts';
import { formatCall } from './format-call.ts';
import { groupBy } from './group-by.ts';
import { type Interval, length, subtract, union } from './intervals.ts';
import { excusesOf, FREE_MS } from './liveness.ts';
import type { Violation } from './violation.ts';

export function freePermits(evidence: Evidence): Violation[] {
  const leasesOf = groupBy(evidence.leases, ({ name }) => name);
  const excuses = excusesOf(evidence);
  return [...groupBy(evidence.waits, ({ name }) => name)]
    .flatMap(([name, waits]) => [...roomFor(waits, leasesOf.get(name) ?? [], evidence.limit)])
    .map(([wait, spans]) => ({ wait, chargedMs: length(subtract(union(spans), excuses)) }))
    .filter(({ chargedMs }) => chargedMs > FREE_MS)
    .map(({ wait, chargedMs }) => ({
      check: 'C6',
      text: `${wait.name}: enough permits were free for the first waiter for ${chargedMs.toFixed(0)} ms that no fault explains${formatCall(wait)}`,
    }));
}

/** For each call, the intervals in which it was the longest waiter, and any waiter would have fitted. */
function roomFor(
  waits: readonly Call[],
  leases: readonly ObservedLease[],
  limit: number,
): Map<Call, Interval[]> {
  const waiting = new Set<Call>();
  let free = limit;
  const changes = [
    ...waits.flatMap((wait) => [
      { at: wait.from, apply: () => waiting.add(wait) },
      { at: wait.to, apply: () => waiting.delete(wait) },
    ]),
    ...leases
      .filter(({ from, to }) => from < to)
      .flatMap(({ from, to, permits }) => [
        { at: from, apply: () => (free -= permits) },
        { at: to, apply: () => (free += permits) },
      ]),
  ].sort((a, b) => a.at - b.at);
  const room = new Map(waits.map((wait): [Call, Interval[]] => [wait, []]));
  for (const [i, { at, apply }] of changes.entries()) {
    apply();
    const [first] = waiting;
    if (first !== undefined && [...waiting].every(({ permits }) => permits <= free))
      room.get(first)?.push({ from: at, to: changes[i + 1]?.at ?? at });
  }
  return room;
}
