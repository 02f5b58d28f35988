import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { eventually, startServer, temporaryFolder } from '../../../packages/testkit/src/index.ts';
import { type FleetOptions, SHORT_TTL, startFleet } from './harness/fleet.ts';
import { linkInto } from './harness/on-demand.ts';

let missing: string | undefined;
beforeAll(async () => {
  const folder = temporaryFolder();
  await linkInto(folder, 'bullmq').catch((error) => {
    missing = `BullMQ could not be installed: ${error.message}`;
  });
}, 360_000);
beforeEach(({ skip }) => skip(missing !== undefined, missing));

type Counts = Record<'completed' | 'failed' | 'delayed', number>;

/** Three workers with four slots each. Every job has one attempt, so a failure is final. */
async function start(options: FleetOptions = {}, stalls = {}) {
  const queue = await startServer();
  const env = { QUEUE_URL: queue.url, STALLS: JSON.stringify(stalls) };
  const fleet = await startFleet('bullmq-limited', { ...options, onDemand: 'bullmq', env });
  const counts = async () => (await fleet.replicas[2].call<Counts>('counts')).value as Counts;
  return {
    fleet,
    journal: fleet.journal,
    counts,
    add: (...args: unknown[]) => fleet.replicas[2].call('add', ...args),
    /** Waits until `count` jobs have completed or failed, and calls `meanwhile` before each look. */
    settled: (count: number, meanwhile = () => {}) =>
      eventually(
        async () => {
          meanwhile();
          const { completed, failed } = await counts();
          return completed + failed >= count ? { completed, failed } : undefined;
        },
        { withinMs: 100_000, what: `${count} finished jobs` },
      ),
    ids: () => fleet.journal.events('job').map(({ id }) => id),
    async [Symbol.asyncDispose]() {
      await fleet[Symbol.asyncDispose]();
      await queue.shutdown();
    },
  };
}

describe.concurrent('limits per tenant in a BullMQ worker', () => {
  it('runs the job of another tenant while one has ten times more jobs than there are slots', async () => {
    await using app = await start();
    const { journal, fleet } = app;
    await app.add('busy', 2, { until: 'finish' });
    await journal.started(2);
    await app.add('busy', 118);
    await app.add('quiet', 1);
    expect(await app.settled(1)).toEqual({ completed: 1, failed: 0 });
    expect(journal.outcomes('quiet')).toEqual(['done']);

    for (const tenant of ['a', 'b', 'c']) await app.add(tenant, 4, { until: 'finish' });
    await journal.started(7); // all six permits are in use
    const finish = () => {
      for (const replica of fleet.replicas) replica.open('finish');
    };
    expect(await app.settled(133, finish)).toEqual({ completed: 133, failed: 0 });
    expect(app.ids()).toHaveLength(133);
    expect(journal.peak()).toBe(6);
    expect(Math.max(...['busy', 'a', 'b', 'c'].map((tenant) => journal.peak(tenant)))).toBe(2);
  });

  it('spends a rate limit only on jobs that start', async () => {
    await using app = await start({
      constants: { 'job-rate': { JOBS_PER_SECOND: 4 }, 'on-demand/bullmq-limited': { RETRY_MS: 1_000 } },
    });
    const { journal } = app;
    await app.add('busy', 2, { until: 'finish', hasRateLimit: true });
    await journal.started(2);
    await app.add('busy', 100, { hasRateLimit: true });
    await eventually(async () => (await app.counts()).delayed > 0);
    await app.add('quiet', 10, { hasRateLimit: true });
    expect(await app.settled(10)).toEqual({ completed: 10, failed: 0 });
    const grants = journal.events('acquired').filter(({ name }) => name === 'job-starts');
    expect(grants).toHaveLength(12);
    // Twelve starts at four a second need two full windows.
    const [first, last] = [journal.events('added')[0], grants.at(-1)];
    expect(Number(last?.t) - Number(first?.t)).toBeGreaterThan(1.99e9);
  });

  it('fails a job that throws or hangs, but not one that succeeds after losing its permits', async () => {
    await using app = await start({ constants: { 'tenant-limits': { MAX_HOLD_MS: 2_000 } } });
    await app.add('throws', 1, { throws: 'no such file' });
    await app.add('hangs', 2, { until: 'never' });
    await app.add('slow', 1, { ms: 3_000, ignoresSignal: true });
    await app.journal.started(2, 'hangs');
    await app.add('hangs', 1);
    expect(await app.settled(5)).toEqual({ completed: 2, failed: 3 });
    expect(app.journal.outcomes('hangs')).toEqual(['aborted', 'aborted', 'done']);
    expect(app.journal.outcomes('slow')).toEqual(['done']);
  });

  it('repeats the job of a killed worker', async () => {
    await using app = await start({ options: SHORT_TTL }, { lockDuration: 5_000, stalledInterval: 1_000 });
    await app.add('shop', 1, { until: 'never' });
    const victim = app.fleet.replicaOf(await app.journal.started());
    app.fleet.replicas[2] = await app.fleet.start();
    await victim.kill();
    expect(await app.settled(1)).toEqual({ completed: 1, failed: 0 });
    expect(app.journal.outcomes()).toEqual(['killed', 'done']);
  });

  it('postpones jobs during READONLY and OOM, and fails none', async () => {
    await using app = await start();
    for (const [i, fault] of (['READONLY', 'OOM'] as const).entries()) {
      const heal = await app.fleet.fault(fault);
      await app.add(fault, 5);
      await eventually(() =>
        app.fleet.replicas.some(({ worker }) => worker.stderr.includes(`reply: '${fault}'`)),
      );
      await eventually(async () => (await app.counts()).delayed > 0);
      expect(app.journal.runs(fault)).toEqual([]);
      await heal();
      expect(await app.settled(5 * (i + 1))).toEqual({ completed: 5 * (i + 1), failed: 0 });
    }
    expect(app.ids()).toHaveLength(10);
  });

  it('postpones a job that an outage has aborted', async () => {
    await using app = await start({ options: SHORT_TTL });
    const { fleet, journal } = app;
    await app.add('shop', 1, { until: 'finish' });
    await journal.started();
    const heal = await fleet.fault('an outage');
    await eventually(() => journal.outcomes()[0] === 'aborted');
    await heal();
    const finish = () => {
      for (const replica of fleet.replicas) replica.open('finish');
    };
    expect(await app.settled(1, finish)).toEqual({ completed: 1, failed: 0 });
    expect(journal.outcomes()).toEqual(['aborted', 'done']);
  });

  it('runs every job once during a rolling restart', async () => {
    await using app = await start();
    const { fleet, journal } = app;
    for (const [i, old] of fleet.replicas.entries()) {
      fleet.replicas[i] = await fleet.start();
      await app.add('shop', 5, { ms: 300 });
      await journal.started(5 * i + 1);
      await old.terminate();
      expect(await old.exited).toEqual({ code: 0, signal: null });
    }
    expect(await app.settled(15)).toEqual({ completed: 15, failed: 0 });
    expect(journal.outcomes()).toEqual(Array(15).fill('done'));
    expect(journal.peak()).toBeLessThanOrEqual(2);
  });
});
