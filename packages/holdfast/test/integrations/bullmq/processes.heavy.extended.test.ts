/**
 * Worker processes of `holdfast/bullmq` and their servers are stopped and killed. Every job has one attempt.
 */
import { describe, expect, test } from 'vitest';
import { startServer, startWorker, type Worker } from '../../../../testkit/src/index.ts';
import { NIGHTLY } from '../../suites/tiers.ts';
import { App, startApp } from './app.ts';
import { PROGRAM, QUICK } from './fleet.ts';

interface Report {
  what: string;
  at: number;
  jobs?: number;
}

async function startProcess(app: App, options = {}): Promise<Worker> {
  const args = [JSON.stringify({ port: app.server.port, ...options })];
  const worker = startWorker(PROGRAM, { args, execArgv: ['--expose-gc'] });
  await worker.waitFor<Report>(({ what }) => what === 'ready');
  return worker;
}

async function terminate(worker: Worker): Promise<void> {
  process.kill(worker.pid, 'SIGTERM');
  expect([await worker.exited, worker.stderr]).toEqual([{ code: 0, signal: null }, '']);
}

/** Kills the workers, and returns how many jobs they have started, and the most that ran at one time. */
async function tally(workers: Worker[], killedAt = Infinity): Promise<{ starts: number; peak: number }> {
  const steps: [at: number, step: number][] = [];
  for (const worker of workers) {
    await worker.kill9();
    const own: [number, number][] = [];
    for await (const { what, at } of worker.messages as AsyncIterable<Report>)
      if (what === 'start' || what === 'end') own.push([at, what === 'start' ? 1 : -1]);
    steps.push(...own, [killedAt, -own.reduce((running, [, step]) => running + step, 0)]);
  }
  let [running, peak] = [0, 0];
  for (const [, step] of steps.sort(([a], [b]) => a - b)) {
    running += step;
    peak = Math.max(peak, running);
  }
  return { starts: steps.filter(([, step]) => step === 1).length, peak };
}

describe.concurrent('a worker process', () => {
  test('exits at SIGTERM while jobs wait, and its successor runs each of them once', async () => {
    await using app = await startApp();
    const blocker = await app.outside.semaphore('acme', { limit: 2 }).acquire(2);
    await using first = await startProcess(app);
    await app.park(8, { name: 'acme', limit: 2, ms: 50 });
    await app.waiters(2, 'acme', 'semaphore');
    await terminate(first);
    await using second = await startProcess(app);
    await blocker.release();
    await app.completed(8);
    await app.noKeysLeft();
    expect(await tally([second])).toEqual({ starts: 8, peak: expect.toBeOneOf([1, 2]) });
  });

  test('exits at SIGTERM even if it parks a job after the signal', async () => {
    await using app = await startApp();
    await app.outside.semaphore('acme', { limit: 1 }).acquire();
    await using worker = await startProcess(app);
    await app.add(1, { name: 'acme', limit: 1, until: 'SIGTERM' });
    await worker.waitFor<Report>(({ what }) => what === 'fetched');
    await terminate(worker);
    expect(await app.queue.getJobCountByTypes('waiting', 'delayed')).toBe(1);
  });

  /** Starts a worker, and ends it with SIGTERM once it has started a job that outlasts `graceMs`. */
  async function cutOff(app: App, options: object): Promise<void> {
    await using worker = await startProcess(app, { ...options, graceMs: 100 });
    await worker.waitFor<Report>(({ what }) => what === 'start');
    process.kill(worker.pid, 'SIGTERM');
    expect((await worker.exited).code).toBe(1);
    // The handler would report its end if its signal had aborted.
    for await (const { what } of worker.messages as AsyncIterable<Report>) expect(what).not.toBe('end');
  }

  test('returns a job that outlasts graceMs to its queue, each time without a stall or an attempt', async () => {
    await using app = await startApp();
    await app.add(1, { name: 'acme', limit: 3, ms: 600_000 });
    for (const held of [1, 2, 3]) {
      await cutOff(app, { ttlMs: 600_000 });
      expect(await app.outside.semaphore('acme').inspect()).toMatchObject({ held });
    }
    await app.delayed(1);
    expect(await app.queue.getJob('1')).toMatchObject({ attemptsMade: 0, stalledCounter: 0 });
  });

  test('leaves such a job to fail with maxStalledCount: 0', async () => {
    await using app = await startApp();
    await app.add(1, { name: 'acme', limit: 3, ms: 600_000 });
    await cutOff(app, { ...QUICK, maxStalledCount: 0 });
    await app.startWorker({ stalledInterval: 500, maxStalledCount: 0 });
    await app.until('the failure', () => app.failures.length > 0);
    expect([app.failures, app.runs]).toEqual([['job stalled more than allowable limit'], []]);
  });

  test("exits after graceMs even if the queue's Redis does not answer", async () => {
    await using app = await startApp();
    await app.add(1, { name: 'acme', limit: 1, ms: 600_000 });
    await using worker = await startProcess(app, { graceMs: 100 });
    await worker.waitFor<Report>(({ what }) => what === 'start');
    await app.server.command('CLIENT', 'PAUSE', 600_000, 'WRITE');
    process.kill(worker.pid, 'SIGTERM');
    expect((await worker.exited).code).toBe(1);
    await app.server.command('CLIENT', 'UNPAUSE');
  });

  test('exits after closing its worker, its queue and its client, while a job waits', async () => {
    await using app = await startApp();
    await app.outside.semaphore('acme', { limit: 1 }).acquire();
    await using worker = await startProcess(app, { closesByHand: true });
    await app.park(1, { name: 'acme', limit: 1 });
    await app.waiters(1, 'acme', 'semaphore');
    await terminate(worker);
  });

  test('keeps neither parked nor finished jobs in memory', async () => {
    await using app = await startApp();
    await app.outside.semaphore('busy', { limit: 20 }).acquire(20);
    await using worker = await startProcess(app, { concurrency: 2 });
    await app.park(40, { name: 'busy', limit: 20 });
    await app.add(40, { name: 'acme', limit: 1, ms: 5 });
    await app.completed(40);
    // BullMQ keeps the last job of each slot.
    await app.until('an empty heap', async () => {
      worker.send('heap');
      return Number((await worker.waitFor<Report>(({ what }) => what === 'heap')).jobs) <= 2;
    });
  });

  test('is killed, and its successor finishes the backlog within the limit', NIGHTLY, async () => {
    await using app = await startApp();
    await using first = await startProcess(app, QUICK);
    await app.add(24, { name: 'acme', limit: 3, ms: 300 });
    await app.completed(5);
    await first.kill9();
    const killedAt = Number(process.hrtime.bigint());
    await using second = await startProcess(app, QUICK);
    await app.completed(24);
    await app.noKeysLeft();
    expect((await tally([first, second], killedAt)).peak).toBe(3);
  });

  test('is killed while it waits for a job, and another takes that over', async () => {
    await using app = await startApp();
    const blocker = await app.outside.semaphore('acme', { limit: 1 }).acquire();
    await using first = await startProcess(app, QUICK);
    await app.park(3, { name: 'acme', limit: 1 });
    await app.waiters(1, 'acme', 'semaphore');
    await first.kill9();
    await app.startWorker();
    await blocker.release();
    await app.completed(3);
    expect(app.runs).toHaveLength(3);
  });

  test.for(['queue', 'locks'])(
    "outlasts a restart of the %s' server, and fails no job",
    NIGHTLY,
    async (which) => {
      await using locks = await startServer({ appendonly: true });
      await using app = new App(await startServer({ appendonly: true }));
      const options = { ...QUICK, lockPort: locks.port };
      await using first = await startProcess(app, options);
      await using second = await startProcess(app, options);
      await app.add(24, { name: 'acme', limit: 3, ms: 300 });
      await app.completed(5);
      const server = which === 'queue' ? app.server : locks;
      await server.kill9();
      // The outage lasts longer than the leases.
      await new Promise((resolve) => setTimeout(resolve, QUICK.ttlMs + 500));
      await server.start();
      await app.completed(24);
      await app.noKeysLeft();
      expect((await tally([first, second])).peak).toBe(3);
    },
  );
});
