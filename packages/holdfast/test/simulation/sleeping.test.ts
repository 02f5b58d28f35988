/** A wait without a time limit polls rarely while its queue stands still, and takes over as quickly as any. */
import { describe, expect, test } from 'vitest';
import type { Holdfast } from '../../src/index.ts';
import { type Distant, inVirtualTime, type OpenDistant, sleep } from './distant.ts';

const ENDLESS = { waitMs: Infinity };
const STILL_MS = 40_000;
/** An offer of 1.5 s, and the poll that finds it unanswered. */
const OFFER_MS = 1_700;

const KINDS = [
  ['lock', 1, (holdfast: Holdfast) => holdfast.lock('a')],
  ['semaphore', 1, (holdfast: Holdfast) => holdfast.semaphore('a', { limit: 1 })],
  ['write lock', 1, (holdfast: Holdfast) => holdfast.readWrite('a').write],
  ['lock', 3, (holdfast: Holdfast) => holdfast.lock('a')],
  ['semaphore', 3, (holdfast: Holdfast) => holdfast.semaphore('a', { limit: 1 })],
] as const;

async function msUntil(call: Promise<unknown>): Promise<number> {
  const since = performance.now();
  await call;
  return performance.now() - since;
}

describe.each(KINDS)('a %s on %i server(s)', (_, nodes, of) => {
  /** Queues a waiter of a new instance. */
  async function queue(open: OpenDistant, options: object = ENDLESS) {
    const peer = open({ nodes, roundTripMs: 1, ...options });
    const acquired = of(peer.holdfast).acquire();
    acquired.catch(() => {});
    await sleep(100);
    return { ...peer, acquired };
  }

  async function pollsIn(ms: number, { sent }: Distant): Promise<number> {
    const before = sent.length;
    await sleep(ms);
    // Over a quorum, each poll also retracts the vote of the node that it has not waited for.
    const scripts = sent.slice(before).filter(({ name }) => name.startsWith('EVAL')).length;
    return scripts / (nodes > 1 ? nodes + 1 : 1);
  }

  test('polls every 5 s, unless its wait has a limit', () =>
    inVirtualTime(async (open) => {
      await queue(open);
      const waiters = [];
      for (const options of [ENDLESS, { waitMs: 600_000 }, { ...ENDLESS, maxOutageMs: 5_000 }])
        waiters.push(await queue(open, options));
      await sleep(STILL_MS);
      const [endless, ...limited] = await Promise.all(waiters.map((one) => pollsIn(20_000, one)));
      expect(endless).toBeOneOf([4, 5]);
      for (const polls of limited) expect(polls).toBeGreaterThan(16);
    }));

  test('takes over from a crashed holder when its lease ends', () =>
    inVirtualTime(async (open) => {
      const holder = await queue(open, { ttlMs: 9_000, cooldownMs: 0 });
      const { acquired } = await queue(open);
      await sleep(STILL_MS);
      const lease = await holder.acquired;
      await lease.renew();
      holder.cut();
      expect(await msUntil(acquired)).toBeLessThan(9_100);
    }));

  test.each([0, 1_300, 2_600, 3_900])('passes a silent waiter after its offer, %i ms later', (laterMs) =>
    inVirtualTime(async (open) => {
      const holder = await queue(open);
      // These take their turns first, so that the silent one is not among the first few that are woken.
      for (let i = 0; i < 4; i++) void (await queue(open)).acquired.then((lease) => lease.release());
      const silent = await queue(open);
      const { acquired } = await queue(open);
      await sleep(STILL_MS + laterMs);
      silent.cut();
      await (await holder.acquired).release();
      expect(await msUntil(acquired)).toBeLessThan(OFFER_MS);
    }),
  );
});

test.each([1, 3])(
  'on %i server(s), a sleeping waiter soon restores the limit that another call has lowered',
  (nodes) =>
    inVirtualTime(async (open) => {
      const pool = (limit: number) =>
        open({ nodes, roundTripMs: 1, ...ENDLESS }).holdfast.semaphore('a', { limit });
      const holders = pool(3);
      const leases = [await holders.acquire(), await holders.acquire(), await holders.acquire()];
      for (const laterMs of [0, 1_700, 3_400]) {
        const acquired = pool(3).acquire();
        await sleep(STILL_MS + laterMs);
        expect(await pool(1).tryAcquire()).toBeUndefined();
        await leases.shift()?.release();
        expect(await msUntil(acquired)).toBeLessThan(1_100);
      }
    }),
);

test.each([1, 3])('on %i server(s), a waiter does not sleep beside a free permit', (nodes) =>
  inVirtualTime(async (open) => {
    const peer = () => open({ nodes, roundTripMs: 1, ...ENDLESS });
    const pool = ({ holdfast }: Distant) => holdfast.semaphore('a', { limit: 3 });
    await pool(peer()).acquire();
    const [heavy, light] = [peer(), peer()];
    // The heavy waiter keeps the other one from the free permits, and could die unnoticed.
    for (const [waiter, permits] of [
      [heavy, 3],
      [light, 1],
    ] as const) {
      pool(waiter)
        .acquire(permits)
        .catch(() => {});
      await sleep(100);
    }
    await sleep(STILL_MS);
    for (let i = 0; i < 5; i++) {
      const before = light.sent.length;
      await sleep(1_100);
      expect(light.sent.slice(before).map(({ name }) => name)).toContainEqual(expect.stringMatching(/^EVAL/));
    }
  }),
);
