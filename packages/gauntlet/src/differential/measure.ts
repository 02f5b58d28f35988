/** Runs calls and derives the metrics from what the callers saw, in the same way for every library. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Interval, intersect, length, subtract, union } from '../check/intervals.ts';
import type { Locker } from './libraries.ts';
import type { Host, SlowCall } from './workload.ts';

/**
 * Holdfast's default `commandTimeoutMs`. The baselines would wait forever, so the caller enforces deadlines
 * for all.
 */
const SINGLE_ATTEMPT_MS = 3_000;

export interface Trace {
  readonly host: Host;
  readonly wait: Interval;
  /** Includes the time to stop after a reported loss. Absent if the lock was not acquired by the deadline. */
  readonly work?: Interval;
  readonly reportedLost: boolean;
  readonly error?: string;
}

export interface Metrics {
  /** Pairs of callers that worked at the same time. */
  readonly overlaps: number;
  /** Leases reported lost, or granted to another caller during the work. */
  readonly lost: number;
  /** Calls that missed their deadline, or rejected without a lost lease. */
  readonly failed: number;
  /** Time in which nobody worked although a caller that could reach the servers was waiting. */
  readonly idleMs: number;
}

/** @param now ms since the start of the run */
export async function trace(locker: Locker, name: string, call: SlowCall, now: () => number): Promise<Trace> {
  const { atMs, ttlMs, waitMs, holdMs, untilMs, stopMs } = call;
  await sleep(Math.max(0, atMs - now()));
  const calledAt = now();
  const deadline = calledAt + (waitMs || SINGLE_ATTEMPT_MS);
  let work: Interval | undefined;
  let reportedLost = false;
  const error = await locker
    .use({ name, ttlMs, waitMs }, async (signal) => {
      const from = now();
      if (from > deadline) return;
      await sleep(Math.max(holdMs, untilMs - from), undefined, { signal }).catch(() => {});
      reportedLost = signal.aborted;
      if (reportedLost) await sleep(stopMs);
      work = { from, to: now() };
    })
    .then(() => undefined, String);
  const wait = { from: calledAt, to: work?.from ?? Math.min(now(), deadline) };
  return { host: call.host, wait, reportedLost, ...(work && { work }), ...(error && { error }) };
}

export interface Outage extends Interval {
  readonly hosts: readonly Host[];
}

/** @param traces all calls for one lock */
export function metricsOf(traces: readonly Trace[], outage: Outage): Metrics {
  const waits = traces.flatMap(({ host, wait }) =>
    subtract([wait], outage.hosts.includes(host) ? [outage] : []),
  );
  const works = traces.flatMap(({ work }) => work ?? []).sort((a, b) => a.from - b.from);
  const intruders = (work: Interval): number =>
    works.slice(works.indexOf(work) + 1).filter((later) => intersect([work], [later]).length > 0).length;
  const kept = traces.filter(({ work, reportedLost }) => !reportedLost && !(work && intruders(work) > 0));
  return {
    overlaps: works.reduce((sum, work) => sum + intruders(work), 0),
    lost: traces.length - kept.length,
    failed: kept.filter(({ work, error }) => work === undefined || error !== undefined).length,
    idleMs: Math.round(length(subtract(union(waits), union(works)))),
  };
}

export function total(all: readonly Metrics[]): Metrics {
  const sum = (metric: keyof Metrics): number => all.reduce((sum, one) => sum + one[metric], 0);
  return { overlaps: sum('overlaps'), lost: sum('lost'), failed: sum('failed'), idleMs: sum('idleMs') };
}
