/** Shows the parked jobs. It reads what the lines need anyway, so there is no index that could be out of date. */
import type { Queue } from 'bullmq';
import { shown } from '../../options/values.ts';
import { argumentError } from '../../util/argument-errors.ts';
import { Lines } from './lines.ts';
import { checkQueue } from './queue-checks.ts';

/** The parked jobs that need the same lock, semaphore or `all()`. */
export interface Backlog {
  /** The names of what they need, sorted. It is empty if only workers of Holdfast 4.0 have parked them. */
  names: string[];
  /** How many jobs are parked. BullMQ counts them as delayed. */
  count: number;
  /** How long ago a worker first fetched the oldest of them, in ms. */
  waitedMs: number;
  /**
   * Those of the `names` for which the first jobs wait, sorted. With `all()`, it is empty until a worker has tried
   * one of them.
   */
  waitsFor: string[];
}

/**
 * Lists the parked jobs of a queue by their locks, with the longest backlog first. It needs no worker and no
 * Holdfast instance, and writes nothing. It reads about 500 jobs at a time, in two round trips, so the result is not a
 * snapshot of one moment.
 * @throws TypeError if `queue` is not a `Queue` of BullMQ 6 on Redis
 * @example
 * import { Queue } from 'bullmq';
 * import { getBacklogs } from 'holdfast/bullmq';
 *
 * const queue = new Queue('export', { connection: { host: '127.0.0.1' } });
 * console.table(await getBacklogs(queue));
 */
export async function getBacklogs(queue: Queue): Promise<Backlog[]> {
  const byLine = new Map<string, Backlog>();
  const seen = new Set<string>();
  for await (const page of linesOf(queue).readPlaces())
    for (const { id, line, isParked, names, waitedMs, waitsFor } of page) {
      // A job that is on its way to a worker does not count, but still shows where its line is held up.
      const own = isParked && !seen.has(id) ? { count: 1, waitedMs } : { count: 0, waitedMs: 0 };
      seen.add(id);
      add(byLine, line, { ...own, names: [...names], waitsFor: waitsFor === undefined ? [] : [waitsFor] });
    }
  // Jobs with different weights stand in different lines.
  const byNames = new Map<string, Backlog>();
  for (const [line, backlog] of byLine)
    if (backlog.count > 0)
      add(byNames, backlog.names.length > 0 ? JSON.stringify(backlog.names) : line, backlog);
  return [...byNames.values()].sort((a, b) => b.count - a.count || b.waitedMs - a.waitedMs);
}

/**
 * Resolves with a parked job's position among the jobs that need the same permits, where 1 is the next. A job
 * that was removed ahead of it counts until it reaches the front. Resolves with `undefined` if the job is not
 * parked. It needs no worker, and costs one round trip.
 * @throws TypeError if `queue` is not a `Queue` of BullMQ 6 on Redis, or `jobId` is not a string
 * @example
 * import { Queue } from 'bullmq';
 * import { getJobPosition } from 'holdfast/bullmq';
 *
 * const queue = new Queue('export', { connection: { host: '127.0.0.1' } });
 * console.log(await getJobPosition(queue, '1234'));
 */
export async function getJobPosition(queue: Queue, jobId: string): Promise<number | undefined> {
  const lines = linesOf(queue);
  if (typeof jobId !== 'string')
    throw argumentError(`getJobPosition: jobId must be a string, got ${shown(jobId)}`);
  return await lines.readPosition(jobId);
}

function add(all: Map<string, Backlog>, key: string, { names, count, waitedMs, waitsFor }: Backlog): void {
  const sum = all.getOrInsertComputed(key, () => ({ names: [], count: 0, waitedMs: 0, waitsFor: [] }));
  if (sum.names.length === 0) sum.names = names.toSorted();
  sum.count += count;
  sum.waitedMs = Math.max(sum.waitedMs, waitedMs);
  for (const name of waitsFor)
    if (!sum.waitsFor.includes(name)) sum.waitsFor = [...sum.waitsFor, name].sort();
}

/** A new `Lines` would send its scripts again. */
const readers = new WeakMap<Queue, Lines>();

function linesOf(queue: Queue): Lines {
  checkQueue(queue);
  // Reading makes no job due.
  return readers.getOrInsertComputed(queue, () => new Lines(queue, () => {}));
}
