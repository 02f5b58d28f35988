/** A fault meets a high load. Afterwards, the finished work has to return to the offered work. */
import { describe, expect, it } from 'vitest';
import type { Holdfast } from '../../src/index.ts';
import { Mutex } from '../../src/integrations/redis-semaphore/index.ts';
import Redlock from '../../src/integrations/redlock/index.ts';
import { Congestion, type Job } from './congestion.ts';
import { sleep } from './distant.ts';

const CAPACITY = 50;
const LOAD = 0.6 * CAPACITY;
const work = () => sleep(20);

type Call = (holdfast: Holdfast, name: string) => Promise<unknown>;
const lock: Call = (holdfast, name) => holdfast.lock(name).use(work);
const tries: Call = (holdfast, name) => holdfast.lock(name).tryUse(work);
const withDeadline: Call = (holdfast, name) => {
  const deadline = new AbortController();
  setTimeout(() => deadline.abort(), 3_000);
  return holdfast.lock(name).use(work, { signal: deadline.signal });
};

const KINDS: Record<string, { call: Call; nodes?: number; instances?: number; capacity?: number }> = {
  locks: { call: lock },
  singleFlight: { call: (holdfast, name) => holdfast.singleFlight(name, work) },
  tries: { call: tries },
  semaphores: { call: (holdfast, name) => holdfast.semaphore(name, { limit: 5 }).use(work) },
  transactions: { call: (holdfast, name) => holdfast.lock(name).transact([['GET', 'stock']], work) },
  localTurns: { call: (holdfast, name) => holdfast.lock(name, { localTurns: true }).use(work) },
  'sets of locks': { call: (holdfast, name) => holdfast.all([name, `${name}:b`]).use(work) },
  'sets with a semaphore': {
    call: (holdfast, name) => holdfast.all([name, holdfast.semaphore(`${name}:b`, { limit: 5 })]).use(work),
  },
  'a quorum': { call: lock, nodes: 3 },
  '20 instances': { call: lock, instances: 20, capacity: 300 },
};

const FAULTS = {
  'a stall': (world: Congestion, capacity: number, job: Job) => {
    world.stall(12_000);
    return world.offer(0.6 * capacity, 12_000, job);
  },
  'a threefold spike': (world: Congestion, capacity: number, job: Job) =>
    world.offer(3 * capacity, 12_000, job),
};

describe.for(Object.entries(FAULTS))(
  'after %s at 60 percent of the capacity',
  { timeout: 300_000 },
  ([, fault]) => {
    for (const [kind, { call, nodes, instances = 1, capacity = CAPACITY }] of Object.entries(KINDS)) {
      const tags = kind === 'locks' ? [] : [kind === 'singleFlight' ? 'extended' : 'nightly'];
      it(`the finished work is back within 20 s, and the waits within 60 s, with ${kind}`, { tags }, () =>
        Congestion.play(async (world) => {
          const all = await Promise.all(Array.from({ length: instances }, () => world.open()));
          const job: Job = (name, i) => call(all[i % instances] as Holdfast, name);
          await world.limitTo(capacity, job);
          await fault(world, capacity, job);
          await world.offer(0.6 * capacity, 25_000, job);
          expect(world.finishedRate(10_000)).toBeGreaterThan(0.9 * 0.6 * capacity);
          // The backlog is as long as the default wait, and only the spare capacity works it off.
          await world.offer(0.6 * capacity, 40_000, job);
          expect(world.finishedRate(5_000, 500)).toBeGreaterThan(0.9 * 0.6 * capacity);
        }, nodes),
      );
    }

    const dropIns: Record<string, (client: never, name: string) => Promise<{ release(): Promise<unknown> }>> =
      {
        'redis-semaphore': async (client, name) => {
          const mutex = new Mutex(client, name);
          await mutex.acquire();
          return mutex;
        },
        redlock: (client, name) => new Redlock([client]).acquire([name], 10_000),
      };

    // The originals give up no call either, so they need 60 s to work off the spike.
    it.for(Object.entries(dropIns))(
      'the drop-in for %s finishes every call, and catches up',
      { tags: ['extended'], meta: { warnings: ['HOLDFAST_SERVER_BEHIND', 'HOLDFAST_TTL_TOO_SHORT'] } },
      ([, acquire]) =>
        Congestion.play(async (world) => {
          const [client] = world.clients();
          const job: Job = async (name) => (await acquire(client as never, name)).release();
          await world.limitTo(CAPACITY, job);
          const outcomes = await fault(world, CAPACITY, job);
          await world.offer(LOAD, 75_000, job);
          expect(world.finishedRate(5_000, 500)).toBeGreaterThan(0.9 * LOAD);
          expect(new Set(await Promise.all(outcomes))).toEqual(new Set(['done']));
        }),
    );
  },
);

describe('at 1.3 times the capacity', { tags: ['extended'], timeout: 300_000 }, () => {
  it.for(Object.entries({ waits: lock, tries, 'calls with a signal': withDeadline }))(
    '%s finish 0.9 of the capacity, a held lease survives, and there is one warning',
    ([, call]) =>
      Congestion.play(async (world) => {
        const holdfast = await world.open();
        const job: Job = (name) => call(holdfast, name);
        await world.limitTo(CAPACITY, job);
        const leader = await holdfast.lock('leader').acquire();
        await world.offer(1.3 * CAPACITY, 70_000, job);
        expect(world.finishedRate(30_000)).toBeGreaterThan(0.9 * CAPACITY);
        expect(leader.signal.aborted).toBe(false);
        expect(world.warnings.map(({ code }) => code)).toEqual(['HOLDFAST_SERVER_BEHIND']);
      }),
  );
});

it(
  'finishes a burst of patient calls that keeps the server busy for several ttls',
  { tags: ['extended'], timeout: 300_000 },
  () =>
    Congestion.play(async (world) => {
      const holdfast = await world.open();
      const job: Job = (name) => holdfast.lock(name).use(work, { waitMs: 60_000 });
      await world.limitTo(120, job);
      expect(new Set(await Promise.all(world.burst(4_000, job)))).toEqual(new Set(['done']));
    }),
);
