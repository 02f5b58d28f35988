/**
 * A clock for tests of timeouts, which stands still while the machine keeps this process or its servers from
 * running.
 */
import { beforeAll, onTestFinished, vi } from 'vitest';
import type { RedisProcess } from '../../../../testkit/src/index.ts';
import { DEFAULT_SETTINGS } from '../../../src/options/settings.ts';

const STEP_MS = 10;
const realSetTimeout = setTimeout;

/**
 * Controls `setTimeout` and `performance.now()` until the test ends. They advance in steps of 10 ms, and each
 * step takes at least that much real time and two round trips to each of `servers`. A pause of any length
 * therefore costs one step: it can neither trigger a short timeout nor break an upper bound, while a wait for
 * the wrong timer counts in full.
 *
 * Keys still expire in real time, so instances created from now on have a default ttl of ten minutes; use
 * `renewEveryMs` to see renewals. Do not use this clock to compare a holder's deadline with the server's, nor
 * in concurrent tests.
 */
export function paceClock(...servers: readonly RedisProcess[]): void {
  onTestFinished(startPacing(servers));
}

/** The same for all tests of a file or suite, which may be concurrent. Call it after the servers' hook. */
export function paceSuiteClock(servers: () => readonly RedisProcess[]): void {
  beforeAll(() => startPacing(servers()));
}

/** Returns a function that restores the real clock. */
function startPacing(servers: readonly RedisProcess[]): () => Promise<void> {
  const defaultTtl = vi.spyOn(DEFAULT_SETTINGS, 'ttlMs', 'get').mockReturnValue(600_000);
  const startAt = Math.floor(performance.now());
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  // The fake clock starts at zero, and existing instances have read the real one.
  vi.advanceTimersByTime(startAt - performance.now());
  let isOver = false;
  const running = (async () => {
    while (!isOver) {
      const step = new Promise((resolve) => realSetTimeout(resolve, STEP_MS));
      await Promise.all(servers.map(roundTrips));
      await vi.advanceTimersByTimeAsync(STEP_MS);
      await step;
    }
  })();
  return async () => {
    isOver = true;
    defaultTtl.mockRestore();
    await running.finally(() => vi.useRealTimers());
  };
}

/** A server that the test has shut down does not hold up the clock. */
async function roundTrips(server: RedisProcess): Promise<void> {
  for (let i = 0; i < 2 && server.running; i++) await server.command('PING').catch(() => {});
}
