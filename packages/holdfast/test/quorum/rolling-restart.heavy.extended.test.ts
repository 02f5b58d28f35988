// @module-tag nightly
/** The runbook of operating.md, "restart one node, and wait for two TTLs", while every name is contended. */
import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { seededRandom } from '../../../testkit/src/index.ts';
import { type Holdfast, LeaseLostError } from '../../src/index.ts';
import { Nodes } from './support/nodes.ts';

const NAMES = 40;
const RUNS = [
  // As the runbook warns, a contended lease can need more than two short TTLs to get back onto a node.
  { promise: 'never overlap', ttlMs: 3_000, restarts: 20, mayLose: true },
  { promise: 'never overlap and lose no lease', ttlMs: 10_000, restarts: 12, mayLose: false },
];
/** What adapters.md advises for node-redis. */
const SHORT_PAUSES = { reconnectStrategy: (retries: number) => Math.min(retries * 50, 500) };

// The TTLs take turns, since all callers share one event loop.
describe.each(RUNS)('with a TTL of $ttlMs ms', ({ promise, ttlMs, restarts, mayLose }) => {
  test.concurrent.each([3, 5])(
    `40 contended locks and semaphores ${promise} through ${restarts} restarts of %i nodes`,
    { timeout: 600_000 },
    async (count) => {
      await using nodes = await Nodes.start(count, { appendonly: true, lines: ['appendfsync no'] });
      await using one = await nodes.open({ ttlMs, kind: 'ioredis 6' });
      await using two = await nodes.open({ ttlMs, kind: 'node-redis 6', socket: SHORT_PAUSES });
      await using three = await nodes.open({ ttlMs, kind: 'ioredis 5' });
      const [random, stop] = [seededRandom(count), new AbortController()];
      const { signal } = stop;
      setMaxListeners(0, signal);
      const rest = (ms: number) => sleep(ms, undefined, { signal }).catch(() => {});
      const faults: string[] = [];
      const inside = new Map<number, number>();
      let leases = 0;

      async function caller(holdfast: Holdfast, i: number, waits: boolean): Promise<void> {
        const limit = 1 + (i % 2);
        const target = limit === 1 ? holdfast.lock(`lock:${i}`) : holdfast.semaphore(`pool:${i}`, { limit });
        const work = async ({ signal: lost }: { signal: AbortSignal }) => {
          leases++;
          inside.set(i, (inside.get(i) ?? 0) + 1);
          if ((inside.get(i) as number) > limit) faults.push(`too many holders of ${target.name}`);
          const ends = AbortSignal.any([signal, lost]);
          await sleep(random() * 8 * ttlMs, undefined, { signal: ends }).catch(() => {});
          inside.set(i, (inside.get(i) as number) - 1);
        };
        while (!signal.aborted) {
          await (waits ? target.use(work, { signal, waitMs: Infinity }) : target.tryUse(work)).catch(
            (error) =>
              signal.aborted || (mayLose && error instanceof LeaseLostError) || faults.push(String(error)),
          );
          await rest(random() * ttlMs * 0.5);
        }
      }

      const callers = Array.from({ length: NAMES }, (_, i) => [
        ...[one, two, three, ...(i % 2 ? [one] : [])].map(({ holdfast }) => caller(holdfast, i, true)),
        caller(two.holdfast, i, false),
      ]);
      try {
        for (let restart = 0; restart < restarts; restart++) {
          await sleep(2 * ttlMs);
          const node = nodes.server(restart % count);
          await node.kill9();
          await sleep(random() * 1.5 * ttlMs);
          await node.start();
        }
      } finally {
        stop.abort();
        await Promise.all(callers.flat());
      }
      expect(faults).toEqual([]);
      expect(leases).toBeGreaterThan(5 * NAMES);
    },
  );
});
