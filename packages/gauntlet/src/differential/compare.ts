/**
 * Finds where Holdfast did worse than a baseline. Each lock is judged separately, so a gain on one cannot
 * hide a loss on another.
 */
import { defaultCooldownMs } from '../cooldown.ts';
import { faults } from './faults.ts';
import type { Metrics } from './measure.ts';
import type { Cell, Measurement } from './run.ts';
import { TTL_MS } from './workload.ts';

/**
 * The timetable keeps events this far apart. After a longer event loop delay, the libraries may have met
 * different situations.
 */
export const MAX_LAG_MS = 250;
/** A short lease has less room for delays. */
const maxLagMs = ({ lock }: Measurement): number => (lock === 'short ttl' ? 100 : MAX_LAG_MS);
/** Covers the random reconnect and retry delays of clients and libraries. */
const JITTER_MS = 500;
/** A round trip through the proxy takes this many event loop turns. */
const TURNS = 4;
/** What an unconfirmed offer may cost the queue: see docs/internals/queueing.md. */
const UNCONFIRMED_OFFER_MS = 3_000;
/** The locks that the victim holds throughout the fault. */
const HELD_BY_VICTIM = ['hold through the fault', 'hand-off before the fault'];

export interface Finding {
  readonly text: string;
  /** Why this is a documented trade-off. Without it, the finding fails the run. */
  readonly tradeOff: string | undefined;
}

/** Whether a poll just catches or just misses a release is chance, and worth one round trip per call. */
function idleToleranceMs({ rttMs, lagMs }: Cell, { traces }: Measurement): number {
  const remoteCalls = traces.filter(({ host }) => host !== 'local').length;
  return JITTER_MS + remoteCalls * rttMs + traces.length * TURNS * lagMs;
}

/** The first metric, in order of severity, in which they differ, if Holdfast is the worse one. */
function worseIn(cell: Cell, ours: Measurement, theirs: Measurement): keyof Metrics | undefined {
  for (const metric of ['overlaps', 'lost', 'failed'] as const)
    if (ours[metric] !== theirs[metric]) return ours[metric] > theirs[metric] ? metric : undefined;
  return ours.idleMs - theirs.idleMs > idleToleranceMs(cell, ours) ? 'idleMs' : undefined;
}

/**
 * What the victim may cost the waiter behind it. If its requests still arrive, they keep the lock taken until
 * the fault ends.
 */
function silentWaiterMs(cell: Cell): number {
  const fault = faults.find(({ id }) => id === cell.fault);
  if (!fault?.cutsOff.includes('victim') || fault.cutsOff.includes('peer')) return 0;
  return /^(no-replies|large-reply)/.test(fault.id) ? fault.durationMs : UNCONFIRMED_OFFER_MS;
}

/** Only a fault that outlasts the ttl, and cuts a host off, lets a lease expire. */
function cooldownMs(cell: Cell): number {
  const fault = faults.find(({ id }) => id === cell.fault);
  return fault && fault.durationMs > TTL_MS && fault.cutsOff.length > 0 ? defaultCooldownMs(TTL_MS) : 0;
}

function tradeOffOf(
  cell: Cell,
  ours: Measurement,
  metric: keyof Metrics,
  excess: number,
): string | undefined {
  if (metric === 'idleMs') {
    const waiterMs = ours.lock.startsWith('queue behind') ? silentWaiterMs(cell) : 0;
    const unexplainedMs = excess - waiterMs - idleToleranceMs(cell, ours);
    if (unexplainedMs <= 0) return 'a fair queue waits for a silent waiter';
    if (unexplainedMs <= cooldownMs(cell)) return 'an expired lease stays taken for its cooldown';
  }
  if (
    metric === 'lost' &&
    cell.fault === 'no-replies-12s' &&
    HELD_BY_VICTIM.includes(ours.lock) &&
    excess === 1
  )
    return 'a holder stops after a ttl without replies';
  return undefined;
}

export function compare(cell: Cell): Finding[] {
  const { fault, nodes, rttMs, lagMs, measurements } = cell;
  // No delay excuses an overlap.
  const judged = measurements.filter(
    (one) => !one.isBaseline && (lagMs <= maxLagMs(one) || one.overlaps > 0),
  );
  return judged.flatMap((ours) =>
    measurements
      .filter(({ isBaseline, lock }) => isBaseline && lock === ours.lock)
      .flatMap((theirs) => {
        const metric = worseIn(cell, ours, theirs);
        if (metric === undefined) return [];
        const where = `${fault}, ${nodes === 1 ? 'one server' : 'quorum'}, ${rttMs} ms, "${ours.lock}"`;
        return {
          text: `${where}: ${metric} ${ours[metric]} with ${ours.library}, ${theirs[metric]} with ${theirs.library}`,
          tradeOff: tradeOffOf(cell, ours, metric, ours[metric] - theirs[metric]),
        };
      }),
  );
}
