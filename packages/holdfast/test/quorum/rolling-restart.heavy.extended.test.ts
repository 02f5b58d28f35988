// @module-tag nightly
/** The runbook of operating.md, "restart one node, and wait for two TTLs", while every name is contended. */
import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { seededRandom } from '../../../testkit/src/index.ts';
import { type Holdfast, type Lease, LeaseLostError } from '../../src/index.ts';
import { Nodes } from './support/nodes.ts';

const NAMES = 40;
/** A short TTL is the hard case. The gauntlet's `rolling-restart` has the default one. */
const TTL_MS = 3_000;
const RESTARTS = 20;
/** As the runbook warns, a contended lease can need more than two short TTLs to get back onto a node. */
const MAX_LOST_SHARE = 0.1;
/** What adapters.md advises for node-redis. */
const SHORT_PAUSES = { reconnectStrategy: (retries: number) => Math.min(retries * 50, 500) };

/** A stall of over a third of the TTL can end every lease at once, whatever the nodes do. */
function watchStalls(): Disposable & { isRecent(): boolean } {
  let [ranAt, stalledAt] = [performance.now(), -Infinity];
  const tick = (): void => {
    const now = performance.now();
    if (now - ranAt > TTL_MS / 3) stalledAt = now;
    ranAt = now;
  };
  const timer = setInterval(tick, 100);
  return {
    isRecent() {
      tick();
      return ranAt - stalledAt < TTL_MS;
    },
    [Symbol.dispose]: () => clearInterval(timer),
  };
}

test.concurrent.each([3, 5])(
  `40 contended locks and semaphores never overlap, and lose few leases, through ${RESTARTS} restarts of %i nodes`,
  { timeout: 600_000 },
  async (count) => {
    await using nodes = await Nodes.start(count, { appendonly: true, lines: ['appendfsync no'] });
    await using one = await nodes.open({ ttlMs: TTL_MS, kind: 'ioredis 6' });
    await using two = await nodes.open({ ttlMs: TTL_MS, kind: 'node-redis 6', socket: SHORT_PAUSES });
    await using three = await nodes.open({ ttlMs: TTL_MS, kind: 'ioredis 5' });
    const [random, stop] = [seededRandom(count), new AbortController()];
    const { signal } = stop;
    setMaxListeners(0, signal);
    const rest = (ms: number) => sleep(ms, undefined, { signal }).catch(() => {});
    using stalls = watchStalls();
    const faults: string[] = [];
    const inside = Array.from({ length: NAMES }, () => new Set<Lease>());
    let leases = 0;
    let lost = 0;

    async function caller(holdfast: Holdfast, i: number, waits: boolean): Promise<void> {
      const limit = 1 + (i % 2);
      const target = limit === 1 ? holdfast.lock(`lock:${i}`) : holdfast.semaphore(`pool:${i}`, { limit });
      const working = inside[i] as Set<Lease>;
      const work = async (lease: Lease) => {
        leases++;
        working.add(lease);
        // A lease can expire in a blocked event loop, before its function has had a chance to return.
        const holders = [...working].filter(({ isHeld }) => isHeld);
        if (holders.length > limit) faults.push(`too many holders of ${target.name}`);
        const ends = AbortSignal.any([signal, lease.signal]);
        await sleep(random() * 8 * TTL_MS, undefined, { signal: ends }).catch(() => {});
        working.delete(lease);
      };
      while (!signal.aborted) {
        await (waits ? target.use(work, { signal, waitMs: Infinity }) : target.tryUse(work)).catch(
          (error) => {
            if (error instanceof LeaseLostError) lost += stalls.isRecent() ? 0 : 1;
            else if (!signal.aborted) faults.push(String(error));
          },
        );
        await rest(random() * TTL_MS * 0.5);
      }
    }

    const callers = Array.from({ length: NAMES }, (_, i) => [
      ...[one, two, three, ...(i % 2 ? [one] : [])].map(({ holdfast }) => caller(holdfast, i, true)),
      caller(two.holdfast, i, false),
    ]);
    try {
      for (let restart = 0; restart < RESTARTS; restart++) {
        await sleep(2 * TTL_MS);
        const node = nodes.server(restart % count);
        await node.kill9();
        await sleep(random() * 1.5 * TTL_MS);
        await node.start();
      }
    } finally {
      stop.abort();
      await Promise.all(callers.flat());
    }
    expect(faults).toEqual([]);
    expect(leases).toBeGreaterThan(5 * NAMES);
    expect(lost).toBeLessThanOrEqual(MAX_LOST_SHARE * leases);
  },
);
