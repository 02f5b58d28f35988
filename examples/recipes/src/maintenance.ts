import type { Holdfast } from 'holdfast';

const MAX_REQUEST_MS = 30_000;
const MAX_JOB_MS = 60 * 60_000;

type Work<T> = (signal: AbortSignal) => Promise<T>;

/** Resolves with `{ acquired: false }` while maintenance is running or waiting: answer 503. */
export function unlessInMaintenance<T>(holdfast: Holdfast, request: Work<T>) {
  const options = { maxHoldMs: MAX_REQUEST_MS, keepResult: true };
  return holdfast
    .readWrite('maintenance')
    .read.tryUse(({ signal }) => request(signal), options);
}

/** Turns new requests away, waits for the running ones on all replicas, and then runs `job` alone. */
export function inMaintenance<T>(holdfast: Holdfast, job: Work<T>) {
  const options = { waitMs: 2 * MAX_REQUEST_MS, maxHoldMs: MAX_JOB_MS };
  return holdfast
    .readWrite('maintenance')
    .write.use(({ signal }) => job(signal), options);
}
