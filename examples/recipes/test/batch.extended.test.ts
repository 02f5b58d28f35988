import { describe, expect, it } from 'vitest';
import { eventually } from '../../../packages/testkit/src/index.ts';
import { type Fleet, SHORT_TTL, startFleet } from './harness/fleet.ts';
import { peakRate } from './harness/journal.ts';
import { burst, tally } from './harness/traffic.ts';

const limit = { limit: 10 };

function expectEachDoneOnce({ journal }: Fleet, count: number): void {
  const done = journal.runs().filter(({ outcome }) => outcome === 'done');
  expect(done.map(({ job }) => Number(job)).sort((a, b) => a - b)).toEqual([...Array(count).keys()]);
}

/** Each process runs a batch of its own under the shared limit. */
const threeBatches = (fleet: Fleet, count: number, options: object) =>
  burst(fleet, 1, (replica, n) => replica.call('batch', { from: n * count, count, ...options }));

describe.concurrent('a batch under a limit', () => {
  it('makes 6,000 calls, ten at a time, and reads only 20 items ahead', async () => {
    await using fleet = await startFleet('batch');
    const results = await threeBatches(fleet, 2_000, { limit });
    expect(results).toEqual(
      Array(3).fill({ value: { done: 2_000, failed: 0, stopped: false, readAhead: 20 } }),
    );
    expectEachDoneOnce(fleet, 6_000);
    expect(fleet.journal.peak()).toBeLessThanOrEqual(10);
  });

  it('makes 1,500 calls under a rate limit', async () => {
    await using fleet = await startFleet('batch');
    await threeBatches(fleet, 500, { limit: { limit: 20, minHoldMs: 50, minHoldFrom: 'release' } });
    expectEachDoneOnce(fleet, 1_500);
    expect(peakRate(fleet.journal.runs(), 48)).toBeLessThanOrEqual(20);
  });

  it('stops at each shutdown, also inside a lock, and the next replica resumes', async () => {
    await using fleet = await startFleet('batch');
    const job = { count: 600, limit };
    for (const replica of fleet.replicas) {
      const before = fleet.journal.runs().length;
      const reply = replica.call('batchUnlessRunning', { ...job, plan: { until: 'finish' } });
      await fleet.journal.started(before + 10);
      await replica.terminate();
      replica.open('finish');
      await reply;
      expect({ ...(await replica.exited), stderr: replica.worker.stderr }).toEqual({
        code: 0,
        signal: null,
        stderr: '',
      });
    }
    expect(await (await fleet.start()).call('batch', job)).toMatchObject({
      value: { done: 570, stopped: false },
    });
    expectEachDoneOnce(fleet, 600);
  });

  it('says that it was stopped', async () => {
    await using fleet = await startFleet('batch');
    const [first] = fleet.replicas;
    const reply = first.call('batch', { count: 1e9, limit, plan: { until: 'finish' } });
    await fleet.journal.started(10);
    await first.terminate();
    first.open('finish');
    expect(await reply).toMatchObject({ value: { done: 10, failed: 0, stopped: true } });
  });

  it('repeats only the calls in flight after a kill', async () => {
    await using fleet = await startFleet('batch', { options: SHORT_TTL });
    const [first, second] = fleet.replicas;
    const plans = Object.fromEntries(Array.from({ length: 200 }, (_, n) => [100 + n, { until: 'never' }]));
    void first.call('batch', { count: 300, limit, plans });
    await fleet.journal.started(110);
    await first.kill();
    await second.call('batch', { count: 300, limit });
    expectEachDoneOnce(fleet, 300);
    expect(tally(fleet.journal.outcomes())).toEqual({ done: 300, killed: 10 });
  });

  it('goes on past calls that throw or hang, and leaves them for the next run', async () => {
    await using fleet = await startFleet('batch', { constants: { batch: { TIMEOUT_MS: 3_000 } } });
    const [first, second] = fleet.replicas;
    const plans = { 3: { throws: 'bad request' }, 5: { until: 'never' } };
    expect(await first.call('batch', { count: 200, limit, plans })).toMatchObject({
      value: { done: 198, failed: 2 },
    });
    expect(await second.call('batch', { count: 200, limit })).toMatchObject({
      value: { done: 2, failed: 0 },
    });
    expectEachDoneOnce(fleet, 200);
  });

  it('finishes the calls that lose their permits in an outage, and counts them as done', async () => {
    await using fleet = await startFleet('batch', {
      options: SHORT_TTL,
      constants: { batch: { TIMEOUT_MS: 600_000, MAX_HOLD_MS: 600_000 } },
    });
    const results = threeBatches(fleet, 3, { limit, plan: { until: 'finish' } });
    await fleet.journal.started(9);
    const heal = await fleet.fault('an outage');
    await eventually(() => fleet.journal.events('lost').length === 9);
    await heal();
    for (const replica of fleet.replicas) replica.open('finish');
    expect(await results).toMatchObject(Array(3).fill({ value: { done: 3, failed: 0 } }));
    expectEachDoneOnce(fleet, 9);
  });

  it('waits for the calls in flight if reading the items fails', async () => {
    await using fleet = await startFleet('batch');
    const reply = await fleet.replicas[0].call('batch', {
      count: 99,
      limit,
      plan: { ms: 200 },
      sourceFailsAt: 15,
    });
    expect(reply).toMatchObject({ error: { message: 'the cursor broke' } });
    expectEachDoneOnce(fleet, 15);
  });

  it.for(['READONLY', 'OOM'] as const)('pauses during %s, and loses no call', async (fault) => {
    await using fleet = await startFleet('batch');
    const newcomer = await fleet.start();
    const plans = { 100: { until: 'fault' } };
    const results = threeBatches(fleet, 400, { limit, plan: { ms: 10 }, plans });
    await fleet.journal.started(1, '100');
    const heal = await fleet.fault(fault);
    const late = newcomer.call('batch', { from: 1_200, count: 100, limit });
    fleet.replicas[0].open('fault');
    await eventually(() =>
      fleet.journal.events('warning').some(({ code }) => code === 'HOLDFAST_STILL_TRYING'),
    );
    await heal();
    await Promise.all([results, late]);
    expectEachDoneOnce(fleet, 1_300);
    expect(fleet.journal.peak()).toBeLessThanOrEqual(10);
  });

  it.for([1, 50])('reads %i items ahead if MAX_PENDING says so', async (MAX_PENDING) => {
    await using fleet = await startFleet('batch', { constants: { batch: { MAX_PENDING } } });
    const { value } = await fleet.replicas[0].call('batch', { count: 100, limit });
    expect(value).toEqual({ done: 100, failed: 0, stopped: false, readAhead: MAX_PENDING });
    expect(fleet.journal.peak()).toBeLessThanOrEqual(10);
  });
});
