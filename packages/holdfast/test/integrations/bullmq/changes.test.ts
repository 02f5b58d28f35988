/** Operators, producers and deployments change things while jobs of `holdfast/bullmq` are parked. */
import type { Job } from 'bullmq';
import { describe, expect, test } from 'vitest';
import { type App, lockOf, startApp } from './app.ts';

const EXTENDED = { tags: ['extended'] };
const DAY_MS = 86_400_000;

/** Starts a worker, and parks jobs behind the lock `acme`. */
async function withBacklog(app: App, count: number, setup = {}) {
  const blocker = await app.outside.lock('acme').acquire();
  const process = await app.startWorker({ concurrency: 1, ...setup });
  const jobs = await app.park(count, { name: 'acme' });
  await app.waiters(1, 'acme');
  return { blocker, jobs, process };
}

describe.concurrent('a backlog keeps moving', () => {
  test('past jobs that were removed', async () => {
    await using app = await startApp();
    const { blocker, jobs } = await withBacklog(app, 9);
    for (const job of jobs.slice(0, 6)) await job.remove();
    await blocker.release();
    await app.completed(3);
    await app.noKeysLeft();
    expect(app.errors).toEqual([]);
  });

  test('past jobs whose lockOf throws, which uses their attempts', async () => {
    await using app = await startApp();
    const failsLater: typeof lockOf = (job, holdfast) => {
      if ((job as Job).attemptsStarted > 1 && Number(job.data.n) < 20) throw new Error('no such record');
      return lockOf(job, holdfast);
    };
    const { blocker } = await withBacklog(app, 21, { lockOf: failsLater });
    await blocker.release();
    await app.completed(1);
    expect(app.failures).toEqual(Array(20).fill('no such record'));
    await app.noKeysLeft();
  });

  test('after a deployment has changed its lock', async () => {
    await using app = await startApp();
    const { blocker, process } = await withBacklog(app, 30);
    await process.stop();
    await app.startWorker({
      lockOf: (_, holdfast) => holdfast.all(['acme', holdfast.semaphore('total', { limit: 9 })]),
    });
    await blocker.release();
    await app.completed(30);
    expect(app.peaks.acme).toBe(1);
    await app.noKeysLeft();
  });

  test('if the lock of a job changes while its pass is on the way', async () => {
    await using app = await startApp();
    const renamed = await app.outside.lock('renamed').acquire();
    const { blocker, jobs } = await withBacklog(app, 1);
    await jobs[0].updateData({ name: 'renamed' });
    await blocker.release();
    await app.waiters(1, 'renamed');
    expect(app.runs).toEqual([]);
    await app.released(1, 'acme');
    await renamed.release();
    await app.completed(1);
  });

  test('at the pace of a new plan', async () => {
    await using app = await startApp();
    let plan = { limit: 1, limitVersion: 1 };
    await app.startWorker({ lockOf: (_, holdfast) => holdfast.semaphore('acme', plan) });
    await app.add(12, { name: 'acme', until: 'never' });
    await app.delayed(11);
    await app.waiters(1, 'acme', 'semaphore');
    plan = { limit: 6, limitVersion: 2 };
    await app.outside.semaphore('acme', plan).tryUse(() => {});
    await app.until('six running jobs', () => app.runs.length === 6);
  });

  test("under an operator's throttle, and after it", async () => {
    await using app = await startApp();
    await app.outside.semaphore('acme').setLimit(1);
    await app.startWorker();
    await app.add(1, { name: 'acme', limit: 4, until: 'never' });
    await app.until('the first job', () => app.runs.length === 1);
    await app.park(7, { name: 'acme', limit: 4, until: 'never' });
    await app.waiters(4, 'acme', 'semaphore');
    expect(app.runs).toHaveLength(1);
    await app.outside.semaphore('acme').removeLimit();
    await app.until('four running jobs', () => app.runs.length === 4);
  });

  test('after a throttle below the permits of one job, which fails none', EXTENDED, async () => {
    await using app = await startApp();
    await app.outside.semaphore('acme').setLimit(1);
    await app.startWorker({
      lockOf: (_, holdfast) =>
        holdfast.all([{ semaphore: holdfast.semaphore('acme', { limit: 4 }), permits: 3 }]),
    });
    await app.park(3, { name: 'acme' });
    expect(app.errors[0]).toBeInstanceOf(RangeError);
    await app.outside.semaphore('acme').removeLimit();
    await app.completed(3);
    expect(app.failures).toEqual([]);
  });

  test('beside a throttled tenant whose plan is above the total', async () => {
    await using app = await startApp();
    await app.outside.semaphore('big').setLimit(1);
    await app.startWorker();
    const big = { name: 'big', limit: 10, total: 3, until: 'relief' };
    await app.add(1, big);
    await app.until('the first job', () => app.runs.length === 1);
    await app.park(5, big);
    await app.waiters(3, 'big', 'semaphore');
    await app.add(4, { name: 'small', total: 3, ms: 100 });
    await app.completed(4);
    app.open('relief');
    await app.completed(10);
    expect(app.peaks).toMatchObject({ big: 1, small: 1 });
    await app.noKeysLeft();
  });

  test('beside jobs that need more permits than a throttle allows', async () => {
    await using app = await startApp();
    await app.outside.semaphore('heavy').setLimit(1);
    const blocker = await app.outside.semaphore('total', { limit: 3 }).acquire(3);
    await app.startWorker({
      lockOf: ({ data: { name, limit = 1 } }, holdfast) =>
        holdfast.all([
          { semaphore: holdfast.semaphore(name, { limit }), permits: limit },
          { semaphore: holdfast.semaphore('total', { limit: 3 }), permits: 3 },
        ]),
    });
    await app.park(1, { name: 'first' });
    await app.waiters(1, 'total', 'semaphore');
    await app.park(1, { name: 'heavy', limit: 2 });
    await app.park(3, { name: 'small' });
    await blocker.release();
    await app.completed(4);
    await app.outside.semaphore('heavy').removeLimit();
    await app.completed(5);
    expect(app.failures).toEqual([]);
  });

  test('beside workers without locked()', EXTENDED, async () => {
    await using app = await startApp();
    const { blocker, process } = await withBacklog(app, 30);
    // Its process still promotes jobs, but only the other worker fetches them.
    await process.worker.pause();
    await app.startWorker({ isPlain: true });
    await blocker.release();
    await app.completed(30);
    await app.noKeysLeft();
  });

  test('after a rollback with promoteJobs(), and a return', EXTENDED, async () => {
    await using app = await startApp();
    const { blocker, process } = await withBacklog(app, 6);
    await process.stop();
    await blocker.release();
    await app.queue.promoteJobs();
    const plain = await app.startWorker({ isPlain: true });
    await app.completed(6);
    await plain.stop();
    await app.startWorker();
    await app.add(3, { name: 'acme' });
    await app.completed(9);
    expect(app.runs).toHaveLength(9);
    await app.noKeysLeft();
  });

  test('with the order intact, if its jobs return early', async () => {
    await using app = await startApp();
    const { blocker, jobs } = await withBacklog(app, 5);
    for (const job of jobs.toReversed()) await job.promote();
    await app.delayed(5);
    await blocker.release();
    await app.completed(5);
    expect(app.runs.map(({ n }) => n)).toEqual([0, 1, 2, 3, 4]);
    expect(app.errors).toEqual([]);
  });

  test('after removeOrphanedJobs()', async () => {
    await using app = await startApp();
    const { blocker } = await withBacklog(app, 3);
    expect(await app.queue.removeOrphanedJobs()).toBe(0);
    await blocker.release();
    await app.completed(3);
  });
});

describe.concurrent("the application's own changes stay", () => {
  test('a job that was put off is not promoted', async () => {
    await using app = await startApp();
    const { blocker, jobs } = await withBacklog(app, 2);
    const data = { name: 'acme' };
    const deduplication = { id: 'digest', reschedule: true };
    await app.park(1, data, { jobId: 'reminder' });
    await app.queue.add('job', data, { deduplication });
    await app.delayed(4);
    const [due] = await app.park(1, data);

    await jobs[0].changeDelay(DAY_MS);
    await jobs[1]?.changeDelay(90 * 60_000);
    await app.queue.remove('reminder');
    await app.queue.add('job', data, { jobId: 'reminder', delay: DAY_MS });
    await app.queue.add('job', data, { deduplication, delay: DAY_MS });
    await blocker.release();
    await app.completed(1);
    await app.noKeysLeft();
    expect(app.runs.map(({ id }) => id)).toEqual([due.id]);
    expect(await app.queue.getDelayedCount()).toBe(4);
  });

  test("after obliterate(), tomorrow's jobs with the old ids are not promoted", async () => {
    await using app = await startApp();
    const { blocker } = await withBacklog(app, 5);
    await app.queue.obliterate({ force: true });
    await app.add(5, { name: 'tomorrow' }, { delay: DAY_MS });
    await app.add(1, { name: 'acme' });
    await blocker.release();
    await app.completed(1);
    await app.noKeysLeft();
    expect(app.runs.map(({ name }) => name)).toEqual(['acme']);
  });

  test('a changed priority is kept', async () => {
    await using app = await startApp();
    const blocker = await app.outside.lock('acme').acquire();
    await app.startWorker();
    const [job] = await app.park(1, { name: 'acme' }, { priority: 50 });
    await app.waiters(1, 'acme');
    await job.changePriority({ priority: 1 });
    await blocker.release();
    await app.completed(1);
    expect(await app.queue.getJob('1')).toMatchObject({ priority: 1 });
  });

  test('a job that is promoted with a changed priority moves up in its line', async () => {
    await using app = await startApp();
    const blocker = await app.outside.lock('acme').acquire();
    await app.startWorker({ concurrency: 1 });
    const last = (await app.park(6, { name: 'acme' }, { priority: 50 })).at(-1) as Job;
    await last.changePriority({ priority: 1 });
    await last.promote();
    await app.waiters(2, 'acme');
    await blocker.release();
    await app.completed(6);
    expect(app.runs.findIndex(({ id }) => id === '6')).toBeLessThanOrEqual(1);
  });
});

describe.concurrent('a running worker', () => {
  test('removes the keys of jobs that are gone, even while their lock stays taken', EXTENDED, async () => {
    await using app = await startApp();
    await withBacklog(app, 50);
    await app.queue.drain(true);
    await app.noKeysLeft();
    await app.waiters(0, 'acme');
  });

  test('keeps one wait for a job that has been parked again', EXTENDED, async () => {
    await using app = await startApp();
    const { jobs } = await withBacklog(app, 1);
    await jobs[0].promote();
    await app.waiters(2, 'acme');
    await app.waiters(1, 'acme');
    expect(await app.queue.getJob('1')).toMatchObject({ attemptsStarted: 2 });
  });

  test('parks each iteration of a scheduler once, so they pile up behind a busy lock', async () => {
    await using app = await startApp();
    const blocker = await app.outside.lock('acme').acquire();
    await app.startWorker();
    await app.queue.upsertJobScheduler('sync', { every: 100, limit: 4 }, { data: { name: 'acme' } });
    const parked = async () => (await app.queue.getDelayed()).filter((job) => job.attemptsStarted > 0);
    await app.until('four parked iterations', async () => (await parked()).length === 4);
    await blocker.release();
    await app.completed(4);
    expect(await app.queue.getJobCountByTypes('delayed', 'waiting', 'active')).toBe(0);
    expect([app.runs.length, app.errors]).toEqual([4, []]);
  });
});
