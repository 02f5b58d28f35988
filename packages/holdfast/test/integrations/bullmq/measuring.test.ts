/** The waits and holds that are reported for jobs, compared with what their workers and handlers saw. */
import { setTimeout as sleep } from 'node:timers/promises';
import { MeterProvider, MetricReader } from '@opentelemetry/sdk-metrics';
import { expect, test } from 'vitest';
import type { HoldfastEvents } from '../../../src/index.ts';
import { instrument } from '../../../src/integrations/opentelemetry/index.ts';
import { type App, lockOf, startApp, type WorkerSetup } from './app.ts';

class Reader extends MetricReader {
  async onShutdown() {}
  async onForceFlush() {}
}

const sum = (numbers: readonly number[]) => numbers.reduce((a, b) => a + b, 0);

/** The witness has the times of each job, as its own code saw them. */
async function startWorkers(app: App, count: number, setup: WorkerSetup = {}) {
  const reader = new Reader();
  const meterProvider = new MeterProvider({ readers: [reader] });
  const witness = new Map<string, { fetches: number[]; startedAt: number; endedAt: number }>();
  const waits: (HoldfastEvents['waited'] & { at: number })[] = [];
  const releases: HoldfastEvents['released'][] = [];
  const timesOf = (id = '') => witness.getOrInsert(id, { fetches: [], startedAt: 0, endedAt: 0 });
  const instances = Array.from({ length: count }, () => app.newInstance());
  for (const holdfast of instances) {
    instrument(holdfast, { meterProvider });
    holdfast.on('waited', (event) => waits.push({ ...event, at: performance.now() }));
    holdfast.on('released', (event) => event.unused || releases.push(event));
    await app.startWorker({
      ...setup,
      holdfast,
      async lockOf(job) {
        timesOf(job.id).fetches.push(performance.now());
        await sleep(30);
        return lockOf(job, holdfast);
      },
      async handler(job) {
        timesOf(job.id).startedAt = performance.now();
        await app.work(job);
        timesOf(job.id).endedAt = performance.now();
      },
    });
  }
  async function histogram(name: string, template: string) {
    const { metrics = [] } = (await reader.collect()).resourceMetrics.scopeMetrics[0] ?? {};
    const { dataPoints = [] } = metrics.find(({ descriptor }) => descriptor.name === name) ?? {};
    const points = dataPoints.filter(({ attributes }) => attributes['holdfast.template'] === template);
    return points.map(({ value }) => value as { count: number; sum: number; min: number });
  }
  const advised = (template: string, field: 'holds' | 'waits') =>
    sum(instances.flatMap((one) => one.advice()).map((one) => (one.template === template ? one[field] : 0)));
  return { witness, waits, releases, histogram, advised };
}

test.for([
  { kind: 'a lock', data: {}, blocker: 'acme' },
  { kind: 'all() behind its tenant', data: { limit: 1, total: 4 }, blocker: 'acme' },
  { kind: 'all() behind the total', data: { limit: 1, total: 4 }, blocker: 'total' },
])(
  'a job with $kind counts one wait, from its first fetch to its start, and one hold',
  async ({ data, blocker }) => {
    await using app = await startApp();
    const lease = await (blocker === 'total'
      ? app.outside.semaphore('total', { limit: 4 }).acquire(4)
      : lockOf({ data: { name: 'acme', ...data, total: 0 } }, app.outside).acquire());
    const { witness, waits, releases, histogram, advised } = await startWorkers(app, 2);
    await app.park(6, { name: 'acme', ms: 100, ...data });
    await sleep(300);
    await lease.release();
    await app.completed(6);

    const jobs = [...witness.values()].sort((a, b) => a.startedAt - b.startedAt);
    expect(waits.map(({ outcome }) => outcome)).toEqual(Array(6).fill('acquired'));
    expect(waits[0]?.name).toBe(blocker);
    const reported = sum(waits.map(({ waitedMs }) => waitedMs));
    expect(reported / sum(jobs.map(({ fetches: [first = 0], startedAt }) => startedAt - first))).toBeCloseTo(
      1,
      0.7,
    );
    const waited = (
      await Promise.all(['acme', 'total'].map((name) => histogram('holdfast.wait.duration', name)))
    ).flat();
    expect(sum(waited.map(({ count }) => count))).toBe(6);
    expect(1_000 * sum(waited.map((point) => point.sum))).toBeCloseTo(reported);
    expect(advised('acme', 'waits') + advised('total', 'waits')).toBe(6);

    const worked = jobs.map(({ startedAt, endedAt }) => endedAt - startedAt);
    for (const name of data.total ? ['acme', 'total'] : ['acme']) {
      const [held] = await histogram('holdfast.hold.duration', name);
      expect([
        held?.count,
        advised(name, 'holds'),
        releases.filter((one) => one.name === name).length,
      ]).toEqual([6, 6, 6]);
      expect(1_000 * Number(held?.min)).toBeGreaterThanOrEqual(Math.min(...worked));
      expect(1_000 * Number(held?.sum)).toBeGreaterThanOrEqual(sum(worked));
    }
  },
);

test('a job that starts at its first fetch counts no wait', async () => {
  await using app = await startApp();
  const { waits, advised } = await startWorkers(app, 1, { concurrency: 1 });
  await app.add(3, { name: 'acme', limit: 1, total: 4 });
  await app.completed(3);
  expect([waits, advised('acme', 'holds')]).toEqual([[], 3]);
});

test('permits that a job loses while no worker is free count neither as a hold nor as a wait', {
  tags: ['extended'],
}, async () => {
  await using app = await startApp();
  const names = ['first', 'second'];
  const leases = await Promise.all(names.map((name) => app.outside.lock(name).acquire()));
  const { waits, releases, advised } = await startWorkers(app, 1, { concurrency: 1 });
  for (const name of names) await app.park(1, { name });
  await app.add(1, { name: 'long', until: 'go' });
  await app.until('the long job', () => app.runs.length === 1);
  // The first job gets a pass, which expires. The second gets none, since the process has an idle one.
  await leases[0]?.release();
  await sleep(1_000);
  await leases[1]?.release();
  const again = await app.outside.lock('first').acquire();
  app.open('go');
  await app.waiters(1, 'first');
  await again.release();
  await app.completed(3);
  expect(waits.map(({ name, waitedMs }) => [name, waitedMs > 4_000]).sort()).toEqual(
    names.map((name) => [name, true]),
  );
  expect(names.map((name) => advised(name, 'holds'))).toEqual([1, 1]);
  expect(releases.map(({ name }) => name).sort()).toEqual(['first', 'long', 'second']);
});
