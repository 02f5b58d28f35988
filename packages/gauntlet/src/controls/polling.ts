/** Polls until it acquires the lock or times out. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { AcquireRequest, Hold, Lockable } from '../worker/subject.ts';

const EVERY_MS = 5;

export function polling(
  tryOnce: (name: string, request: AcquireRequest) => Promise<Hold | undefined>,
): Lockable {
  return {
    async acquire(name, request) {
      const until = performance.now() + (request.waitMs ?? 0);
      for (;;) {
        const hold = await tryOnce(name, request);
        if (hold !== undefined || request.waitMs === undefined) return hold;
        if (performance.now() >= until) throw timedOut(name);
        await sleep(EVERY_MS);
      }
    },
  };
}

export const timedOut = (name: string): Error =>
  Object.assign(new Error(`timed out waiting for ${name}`), { name: 'AcquireTimeoutError' });

let holders = 0;
/** Unique among processes. */
export const newHolder = (): string => `${process.pid}:${++holders}`;

/** The client's clock in µs, but always greater than the last value. Good enough to tell holds apart. */
let last = 0;
export function newStamp(): number {
  last = Math.max(last + 1, Date.now() * 1000);
  return last;
}
