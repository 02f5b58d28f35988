/** A request that a pool has held up queues its caller again, long after that caller's retry got a lease. */
import { expect, it } from 'vitest';
import { Holdfast, type Lock, type Semaphore } from '../../src/index.ts';
import { seed } from '../behaviour/support/seed.ts';
import { Connection } from './connection.ts';
import { sleep } from './distant.ts';
import { play } from './seeded.ts';
import { ModelServer } from './server/model-server.ts';
import type { Owner, VirtualTime } from './virtual-time.ts';
import { EPOCH_MS } from './world.ts';

const LATE_MS = 3_000;
const KINDS = {
  lock: (holdfast: Holdfast) => holdfast.lock('a', { ttlMs: 20_000 }),
  semaphore: (holdfast: Holdfast) => holdfast.semaphore('a', { limit: 1, ttlMs: 20_000 }),
};
const ORDERS = [
  { grant: 'before', replyMs: 300 },
  { grant: 'after', replyMs: 0 },
];

/** The first process has a pool. Its next request is held up for the time that is pushed to `heldUp`. */
function twoProcesses(time: VirtualTime, owner: Owner) {
  const server = new ModelServer(() => EPOCH_MS + time.now);
  const heldUp: number[] = [];
  const network = { time, server, random: () => 0.25, log: () => {} };
  const pool = new Connection({ ...network, holdUpMs: () => heldUp.pop() ?? 0 }, owner, true, true);
  const instances = [pool, new Connection(network, owner, true)].map(
    (client) => new Holdfast(client, { prefix: false, commandTimeoutMs: 1_000 }),
  );
  return { pool, heldUp, instances };
}

it.each(Object.keys(KINDS).flatMap((kind) => ORDERS.map((order) => ({ kind, ...order }))))(
  "gives a $kind back if it is granted to that entry $grant the late request's reply",
  ({ kind, replyMs }) =>
    play(seed, async ({ time }, owner) => {
      const { pool, heldUp, instances } = twoProcesses(time, owner);
      const [ours, theirs] = instances.map(KINDS[kind as 'lock']) as [Lock, Lock];
      // Only a process that has waited before is subscribed, and is therefore handed a lease.
      const first = await theirs.acquire();
      await Promise.all([ours.use(() => {}), sleep(100).then(() => first.release())]);

      const arrivesAt = time.now + LATE_MS;
      heldUp.push(LATE_MS);
      await ours.use(() => {});
      const blocker = await theirs.acquire();
      await sleep(arrivesAt - time.now - 10);
      pool.delayReplies(replyMs);
      await sleep(100);
      await blocker.release();

      await sleep(2_000);
      expect((await theirs.tryUse(() => {})).acquired).toBe(true);
      for (const instance of instances) await instance.close();
    }),
);

it("keeps the token of a permit that is reserved for that caller's minHoldMs", () =>
  play(seed, async ({ time }, owner) => {
    const { heldUp, instances } = twoProcesses(time, owner);
    const [ours, theirs] = instances.map((one) => one.semaphore('a', { limit: 2, ttlMs: 20_000 })) as [
      Semaphore,
      Semaphore,
    ];
    const first = await theirs.acquire({ permits: 2 });
    await Promise.all([ours.use(() => {}), sleep(100).then(() => first.release())]);

    const arrivesAt = time.now + LATE_MS;
    heldUp.push(LATE_MS);
    await ours.use(() => {}, { minHoldMs: 15_000 });
    const blocker = await theirs.acquire();
    await sleep(arrivesAt - time.now + 100);
    await blocker.release();

    await sleep(2_000);
    await expect(theirs.inspect()).resolves.toMatchObject({ limit: 2 });
    for (const instance of instances) await instance.close();
  }));
