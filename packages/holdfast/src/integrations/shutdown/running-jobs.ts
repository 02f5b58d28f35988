/**
 * The jobs of `holdfast/bullmq` that this process is working on. A forced exit returns them to their queue,
 * because BullMQ would otherwise count them as stalled, and fail a job that two deployments have cut off.
 *
 * Their signals and leases stay as they are. A handler that saw an abort could fail its job for good, and a
 * freed lock would get a second holder while the handler still runs.
 */
import { pause } from '../../util/deadline.ts';

/** How long a forced exit waits for the queue's Redis. */
const REQUEUE_TIMEOUT_MS = 500;

/** Makes a job available to the workers again after this delay. */
type Requeue = (delayMs: number) => Promise<unknown>;

export const runningJobs = new Set<Requeue>();

/** The delay outlasts this process. A job whose request fails is left to stall. */
export function requeueRunningJobs(): Promise<unknown> {
  const requests = [...runningJobs].map((requeue) => requeue(2 * REQUEUE_TIMEOUT_MS));
  return Promise.race([Promise.allSettled(requests), pause(REQUEUE_TIMEOUT_MS)]);
}
