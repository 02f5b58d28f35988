import { ClosedError } from 'holdfast';

const MAX_PENDING = 20; // running or waiting in this process; at least the semaphore's limit
const MAX_HOLD_MS = 30_000; // well above your slowest call

/**
 * Calls `call` for each item under the semaphore's limit. Settles only when no call is running any more.
 * @template T
 * @param {import('holdfast').Semaphore} semaphore
 * @param {Iterable<T> | AsyncIterable<T>} items
 * @param {(item: T, signal: AbortSignal) => Promise<void>} call does the work, and marks the item as done
 * @param {AbortSignal} stop lets running calls finish, and starts no further ones
 */
export async function runBatch(semaphore, items, call, stop) {
  const options = { waitMs: Infinity, maxHoldMs: MAX_HOLD_MS, signal: stop };
  const result = { done: 0, failed: 0, stopped: false };
  const pending = new Set();

  /** @param {T} item */
  async function run(item) {
    /** @type {Promise<void> | undefined} */
    let made;
    const start = () => {
      made = call(item, AbortSignal.timeout(MAX_HOLD_MS));
      return made;
    };
    try {
      // A lost permit neither aborts a call nor makes it count as failed.
      await semaphore.use(start, options).catch((error) => made ?? Promise.reject(error));
      result.done++;
    } catch (error) {
      if (error instanceof ClosedError || (stop.aborted && error === stop.reason)) {
        result.stopped = true;
      } else {
        result.failed++;
        console.error('The call failed:', item, error);
      }
    }
  }

  try {
    for await (const item of items) {
      const task = run(item).finally(() => pending.delete(task));
      pending.add(task);
      if (pending.size >= MAX_PENDING) await Promise.race(pending);
      if (result.stopped) break;
    }
  } finally {
    await Promise.all(pending);
  }
  return result;
}
