/**
 * Random loads against a plain FIFO queue. None is a lasting overload, so no abort, cancelled batch, shutdown,
 * stall, crash or silent process may change the order. `HOLDFAST_SEED` runs one seed.
 */
import { beforeAll, expect, test, vi } from 'vitest';
import type { Holdfast } from '../../src/index.ts';
import { generatorFor } from './seeded.ts';
import { type Call, type Caller, type Patience, pause, Spike } from './spike.ts';
import type { Library } from './world.ts';

// The library bypasses fake timers through this module. Here it has to get the virtual ones.
vi.mock('node:timers', () => ({
  default: {
    setImmediate: (run: () => void) => setImmediate(run),
    setTimeout: (run: () => void, ms: number) => setTimeout(run, ms),
    clearTimeout: (timer: NodeJS.Timeout) => clearTimeout(timer),
  },
}));

const { HOLDFAST_SEED } = process.env;
const FIXED_SEEDS = 24;
const SEEDS = HOLDFAST_SEED ? [Number(HOLDFAST_SEED)] : Array.from({ length: FIXED_SEEDS }, (_, i) => i + 1);
const CALLERS = 120;

const libraries: Library[] = [];
beforeAll(async () => {
  for (let i = 0; i < 4; i++) {
    vi.resetModules();
    libraries.push(await import('../../src/index.ts'));
  }
});

type OneOf = <T>(...values: T[]) => T;

const picker =
  (random: () => number): OneOf =>
  <T>(...values: T[]) =>
    values[Math.floor(random() * values.length)] as T;

function anyRequest(seed: number, oneOf: OneOf, holdfast: Holdfast, patience: Patience) {
  if (seed % 3 === 0) return holdfast.lock('name').acquire(patience);
  if (seed % 3 === 1) return holdfast.readWrite('name')[oneOf('read', 'write')].acquire(patience);
  return holdfast.semaphore('name', { limit: 3 }).acquire({ ...patience, permits: oneOf(1, 1, 2, 3) });
}

for (const seed of SEEDS)
  test(`callers are served as by a FIFO queue (seed ${seed})`, {
    tags: seed <= 3 ? [] : ['nightly'],
    meta: { warnings: ['HOLDFAST_STILL_TRYING'] },
  }, () => {
    const oneOfJobs = picker(generatorFor('jobs', seed));
    /** Tokens increase with each grant, so they show the order in which the server has served. */
    const callWith =
      (granted: (token: number) => void): Call =>
      async (holdfast, work, patience) => {
        await using lease = await anyRequest(seed, oneOfJobs, holdfast, patience);
        granted(lease.fencingToken);
        await work();
      };
    const setup = { call: callWith(() => {}), roundTripMs: 10, holdMs: 1 };
    return Spike.play(seed, libraries, setup, async (spike) => {
      type Process = Caller['process'];
      const [, stalling, closing, silent] = spike.processes as [Process, Process, Process, Process];
      const { time } = spike;
      const oneOf = picker(spike.random);
      const batch: AbortController[] = [];
      const sometime = (run: () => unknown) => pause(2_000 + spike.random() * 3_000).then(run);
      const faults = [
        sometime(() => batch.map((one) => one.abort())),
        sometime(() => time.as(closing, () => closing.holdfast.close())),
        sometime(() => (stalling.pausedUntil = time.now + 600)),
        sometime(() => (silent.pausedUntil = time.now + 100_000)),
      ];
      const anySignal = oneOf(
        () => undefined,
        () => spike.abortsAfter(120_000).signal,
      );

      const fifo: { arrival: number; token?: number }[] = [];
      const calls: Promise<Caller>[] = [];
      for (let arrival = 0; arrival < CALLERS; arrival++) {
        const process = oneOf(...spike.processes);
        let signal = anySignal();
        if (spike.random() < 0.3) signal = batch[batch.push(new AbortController()) - 1]?.signal;
        else if (spike.random() < 0.1) signal = spike.abortsAfter(spike.random() * 5_000).signal;
        const place: (typeof fifo)[number] = { arrival };
        if (process !== silent) fifo.push(place);
        const call = callWith((token) => Object.assign(place, { token }));
        const job = { call, waitMs: oneOf(200_000, 200_000, Infinity), holdMs: oneOf(0, 20, 300) };
        calls.push(spike.call(signal ? { ...job, signal } : job, process));
        await pause(15);
      }
      await Promise.all([...calls, ...faults]);

      const served = fifo.filter(({ token }) => token !== undefined);
      expect(served.length).toBeGreaterThan(CALLERS / 5);
      expect(served.toSorted((a, b) => (a.token as number) - (b.token as number))).toEqual(served);
    });
  });

const ROUND_TRIP_MS = 2;
const lock: Call = (holdfast, work, patience) => holdfast.lock('name').use(work, patience);
const permit: Call = (holdfast, work, patience) =>
  holdfast.semaphore('name', { limit: 1 }).use(work, patience);
const setupOf = (seed: number) => ({
  call: seed % 3 ? lock : permit,
  roundTripMs: ROUND_TRIP_MS,
  holdMs: 20,
});

function overtaken(callers: readonly Caller[]): number {
  const served = callers.filter(({ servedAt }) => servedAt !== undefined) as Required<Caller>[];
  return served.filter((one) =>
    served.some(
      ({ calledAt, servedAt }) => calledAt > one.calledAt + ROUND_TRIP_MS && servedAt < one.servedAt,
    ),
  ).length;
}

for (const seed of SEEDS) {
  // A few timeouts follow the stall with these two seeds.
  const tier = { tags: seed === 5 ? [] : seed === 12 ? ['extended'] : ['nightly'] };
  const fault = seed % 2 ? 'a dead holder' : 'a slow holder';

  test(
    `at a load of 0.8, ${fault} costs as many timeouts as in a FIFO queue (seed ${seed})`,
    tier,
    ({ skip }) =>
      Spike.play(seed, libraries, setupOf(seed), async (spike) => {
        const [waitMs, meanMs] = [10_000, 150];
        const dies: Call = (holdfast) =>
          (seed % 3 ? holdfast.lock('name') : holdfast.semaphore('name')).acquire({ renew: false });
        let freeAt = spike.time.now + waitMs;
        const stall = spike.call(seed % 2 ? { waitMs, call: dies } : { waitMs, holdMs: waitMs });
        await pause(2 * ROUND_TRIP_MS);
        let timeoutsOfFifo = 0;
        // How far the work that has arrived is ahead of the time that has passed.
        let [workUntil, peakExcessMs] = [spike.time.now, 0];
        const callers = await spike.openLoop(800 / meanMs, 2.5 * waitMs, () => {
          const holdMs = meanMs * (0.25 + 1.5 * spike.random());
          workUntil += holdMs + 2 * ROUND_TRIP_MS;
          peakExcessMs = Math.max(peakExcessMs, workUntil - spike.time.now);
          if (freeAt > spike.time.now + waitMs) timeoutsOfFifo++;
          else freeAt = Math.max(freeAt, spike.time.now) + holdMs + 2 * ROUND_TRIP_MS;
          return { waitMs, holdMs };
        });
        await stall;
        // A new seed can put a burst above capacity into the stall: see docs/internals/queueing.md.
        const isBurst = seed > FIXED_SEEDS && peakExcessMs > waitMs / 8;
        skip(isBurst, 'not applicable: these arrivals exceed the capacity');
        expect(overtaken(callers)).toBe(0);
        expect(callers.filter(({ error }) => error).length).toBeLessThanOrEqual(timeoutsOfFifo + 2);
      }),
  );

  test(`callers that cancel one after the other do not reorder their batch (seed ${seed})`, tier, () =>
    Spike.play(seed, libraries, setupOf(seed), async (spike) => {
      const calls: Promise<Caller>[] = [];
      const oneOf = picker(spike.random);
      const [holdMs, firstTurn, everyMs] = [400, oneOf(3, 6, 9), oneOf(5, 20, 100)];
      for (let i = 0; i < 30; i++) {
        const abortsAfterMs = i >= 20 && i < 26 ? (firstTurn + i - 19.5) * holdMs : 100_000;
        calls.push(spike.call({ ...spike.abortsAfter(abortsAfterMs), waitMs: Infinity, holdMs }));
        await pause(everyMs);
      }
      expect(overtaken(await Promise.all(calls))).toBe(0);
    }),
  );
}
