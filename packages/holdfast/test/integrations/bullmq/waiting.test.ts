/** Who goes next in `holdfast/bullmq`, and what waiting costs. */
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { NIGHTLY } from '../../suites/tiers.ts';
import { type App, lockOf, startApp } from './app.ts';

const EXTENDED = { tags: ['extended'] };
const tenants = (count: number) => Array.from({ length: count }, (_, i) => `tenant${i}`);

/** Takes the whole total, and parks `each` jobs of every tenant behind it, one tenant after the other. */
async function parkBehindTotal(app: App, names: string[], each: number, limit: number, total: number) {
  const blocker = await app.outside.semaphore('total', { limit: total }).acquire(total);
  const jobs = names.flatMap((name) => Array(each).fill({ name: 'job', data: { name, limit, total } }));
  for (let added = 0; added < jobs.length;) {
    added += (await app.queue.addBulk(jobs.slice(added, added + 1_000))).length;
    await app.delayed(added);
  }
  await app.waiters(total, 'total', 'semaphore');
  return blocker;
}

describe.concurrent('the order', () => {
  test("one name's jobs start in the order of their priority and arrival", async () => {
    await using app = await startApp();
    const blocker = await app.outside.lock('acme').acquire();
    await app.startWorker({ concurrency: 1 });
    await app.park(1, { name: 'acme' });
    await app.park(3, { name: 'acme' }, { priority: 9 });
    await app.park(3, { name: 'acme' }, { priority: 2 });
    await app.park(10, { name: 'acme' });
    await app.startWorker();
    await blocker.release();
    await app.completed(17);
    expect(app.runs.map(({ id }) => Number(id))).toEqual([
      1, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 5, 6, 7, 2, 3, 4,
    ]);
  });

  test.for([
    { shared: 'a semaphore', data: { limit: 2 } },
    { shared: 'both parts of all()', data: { limit: 1, total: 2 } },
  ])('jobs take turns with other callers at $shared', async ({ data }) => {
    await using app = await startApp();
    await app.startWorker();
    await using own = app.contend(app.outside.semaphore('acme', { limit: data.limit }), 4);
    await using total = app.contend(app.outside.semaphore('total', { limit: 2 }), 4);
    for (const name of ['acme', ...tenants(4)]) await app.add(5, { name, ...data });
    await app.completed(25);
    expect(Math.min(own.turns, total.turns)).toBeGreaterThan(4);
  });

  test.for([
    { limit: 1, total: 2 },
    { limit: 2, total: 2 },
    { limit: 9, total: 2 },
  ])('tenants with a limit of $limit take turns at a total of $total', async ({ limit, total }) => {
    await using app = await startApp();
    await app.startWorker();
    const blocker = await parkBehindTotal(app, ['a', 'b', 'z'], 20, limit, total);
    await blocker.release();
    await app.completed(60);
    const early = app.runs.slice(0, 24).map(({ name }) => name);
    for (const name of ['a', 'b', 'z']) expect(early.filter((one) => one === name).length).toBeGreaterThan(3);
    expect(app.peaks['*']).toBeLessThanOrEqual(total);
  });

  test('tenants take turns at a total even if each job also has a lock of its own', async () => {
    await using app = await startApp();
    await app.startWorker({
      lockOf: ({ id, data }, holdfast) =>
        holdfast.all([
          `document:${id}`,
          holdfast.semaphore(data.name, { limit: 2 }),
          holdfast.semaphore('total', { limit: 3 }),
        ]),
    });
    const total = app.outside.semaphore('total', { limit: 3 });
    const blocker = await total.acquire(3);
    await app.park(20, { name: 'a' });
    await app.park(20, { name: 'b' });
    // There may be a fourth: a job that has stepped aside returns to the front, and the one behind keeps waiting.
    await app.until('3 waiters of the total', async () => (await total.inspect()).queueLength >= 3);
    await blocker.release();
    await app.completed(40);
    expect(app.runs.slice(0, 20).filter(({ name }) => name === 'b').length).toBeGreaterThan(4);
    await app.noKeysLeft();
  });

  test('tenants that wait for their own permits do not hold up the line of the total', async () => {
    await using app = await startApp();
    await app.startWorker();
    const blocker = await parkBehindTotal(app, tenants(9), 2, 1, 2);
    // The first two are waiting with their permits. Other code takes those of the next five.
    const taken = await Promise.all(
      tenants(9).map((name) => app.outside.semaphore(name, { limit: 1 }).tryAcquire()),
    );
    const busy = taken.filter((lease) => lease !== undefined).slice(0, 5);
    for (const lease of taken) if (!busy.some((one) => one === lease)) await lease?.release();
    await blocker.release();
    await app.completed(18 - 2 * busy.length);
    for (const lease of busy) await lease.release();
    await app.completed(18);
    expect(busy).toHaveLength(5);
  });

  test('backlogs that keep the worker busy do not starve a new tenant', async () => {
    await using app = await startApp();
    await app.startWorker({ concurrency: 2 });
    const blocker = await parkBehindTotal(app, ['a', 'b'], 40, 4, 8);
    await blocker.release();
    await app.until('the backlogs to move', () => app.runs.length > 0);
    await app.add(1, { name: 'new' });
    const before = app.runs.length;
    await app.completed(81);
    expect(app.runs.findIndex(({ name }) => name === 'new')).toBeLessThan(before + 25);
  });

  test('a name that stays below its limit keeps up in a long queue', async () => {
    await using app = await startApp();
    const blocker = await app.outside.lock('light').acquire();
    const { worker } = await app.startWorker({ concurrency: 2 });
    await app.park(3, { name: 'light' });
    await app.waiters(1, 'light');
    await worker.pause();
    for (let i = 0; i < 15; i++) {
      await app.add(9, { name: 'other', limit: 100, ms: 5 });
      await app.add(1, { name: 'light' });
    }
    await blocker.release();
    await worker.resume();
    await app.completed(153);
    // Without expediting, all but its first job would start after the last of the others.
    const lastOther = app.runs.findLastIndex(({ name }) => name === 'other');
    expect(app.runs.slice(0, lastOther).filter(({ name }) => name === 'light').length).toBeGreaterThan(9);
  });

  test('jobs that wait for a total get through a long queue', async () => {
    await using app = await startApp();
    await app.startWorker({ concurrency: 2 });
    const blocker = await parkBehindTotal(app, tenants(12), 2, 1, 1);
    await app.add(300, { name: 'other', limit: 100, ms: 10 });
    await blocker.release();
    await app.until('six limited jobs', () => app.runs.filter(({ name }) => name !== 'other').length >= 6);
    expect(app.runsOf('other').length).toBeLessThan(300);
  });

  test('a wide limit is used in full, also by jobs that have waited', async () => {
    await using app = await startApp();
    await app.startWorker({ concurrency: 60 });
    await app.add(40, { name: 'vendor', limit: 40, until: 'first' });
    await app.until('the first 40', () => app.runs.length === 40);
    await app.park(50, { name: 'vendor', limit: 40, until: 'second' });
    app.open('first');
    await app.until('the next 40', () => app.runs.length === 80);
    expect(app.peaks.vendor).toBe(40);
  });
});

describe.concurrent('a waiting job', () => {
  test("takes no worker's slot", async () => {
    await using app = await startApp();
    await app.startWorker({ concurrency: 1 });
    for (const name of tenants(20)) {
      await app.outside.lock(name).acquire();
      await app.add(1, { name });
    }
    await app.delayed(20);
    await app.add(1, { name: 'free' });
    await app.completed(1);
    expect(app.runs.map(({ name }) => name)).toEqual(['free']);
  });

  test('is not polled', async () => {
    await using app = await startApp();
    await app.outside.semaphore('big', { limit: 2 }).acquire(2);
    await app.startWorker();
    await app.park(300, { name: 'big', limit: 2 });
    await app.waiters(2, 'big', 'semaphore');
    expect(await app.commandsPerSecond(1_500)).toBeLessThan(200);
    expect((await app.queue.getDelayed()).filter((job) => job.attemptsStarted > 2)).toEqual([]);
  });

  for (const [names, tier] of [
    [300, {}],
    [10_000, { ...NIGHTLY, timeout: 300_000 }],
  ] as const)
    test.for([2, 20])(
      `of ${names} names with a limit of %i costs nothing behind a total`,
      tier,
      async (limit) => {
        await using app = await startApp();
        await app.startWorker({ concurrency: 50 });
        await parkBehindTotal(app, tenants(names), 1, limit, 10);
        await app.until('quiet', async () => (await app.commandsPerSecond(1_000)) < 200);
        expect(await app.outside.semaphore('total').inspect()).toMatchObject({ queueLength: 10 });
      },
    );
});

test('a job that need not wait costs one short script more than use()', async () => {
  await using app = await startApp();
  const connection = new Redis(app.connection);
  onTestFinished(() => connection.disconnect());
  await app.startWorker({ queue: app.newQueue({ connection }), concurrency: 1 });
  await app.add(1, { name: 'warm-up' });
  await app.completed(1);
  const sent = vi.spyOn(connection, 'sendCommand');
  await app.add(50, { name: 'acme', limit: 2, total: 5 });
  await app.completed(51);
  // The sweeps are the scripts without a place.
  const commands = sent.mock.calls.map(([{ args }]) => args).filter((args) => args.length > 4);
  expect(commands.map((args) => args.at(-2))).toEqual(Array(50).fill('look'));
  expect(sent.mock.calls.filter(([{ name }]) => !name.startsWith('eval'))).toEqual([]);
  expect(await app.server.command('KEYS', 'bull:work:holdfast:*')).toEqual([]);
});

describe.concurrent('idle permits', () => {
  const held = async (app: App, name: string) => (await app.outside.semaphore(name).inspect()).held;

  test('a paused queue leaves the lock to others, and goes on afterwards', async () => {
    await using app = await startApp();
    const blocker = await app.outside.lock('acme').acquire();
    await app.startWorker();
    await app.park(4, { name: 'acme' });
    await app.waiters(1, 'acme');
    await app.queue.pause();
    await blocker.release();
    await app.released(1, 'acme');
    await app.outside.lock('acme').use(() => {});
    expect(app.runs).toEqual([]);
    await app.queue.resume();
    await app.completed(4);
  });

  test('a paused queue leaves a total to others, however many tenants wait', async () => {
    await using app = await startApp();
    await app.startWorker();
    const blocker = await parkBehindTotal(app, tenants(60), 1, 1, 2);
    await app.queue.pause();
    await blocker.release();
    await app.released(2, 'total');
    await app.outside.semaphore('total', { limit: 2 }).use(() => {}, { permits: 2 });
    expect(await app.queue.getDelayedCount()).toBeGreaterThanOrEqual(58);
    await app.queue.resume();
    await app.completed(60);
  });

  test(
    "a paused queue gives back the tenants' permits with which it waits for a total",
    EXTENDED,
    async () => {
      await using app = await startApp();
      await app.startWorker();
      await parkBehindTotal(app, ['a', 'b'], 1, 1, 2);
      expect(await held(app, 'a')).toBe(1);
      await app.queue.pause();
      await app.until('free permits', async () => (await held(app, 'a')) + (await held(app, 'b')) === 0);
    },
  );

  test('a busy worker keeps one permit idle, and leaves the rest of a total to another queue', async () => {
    await using app = await startApp();
    await app.startWorker({ concurrency: 1 });
    const blocker = await parkBehindTotal(app, tenants(12), 1, 2, 6);
    await app.add(1, { name: 'slow', until: 'never' });
    await app.until('the slow job', () => app.runs.length === 1);
    await blocker.release();
    await app.released(5, 'total');
    const { queue } = await app.startWorker({}, 'quick');
    await app.add(9, { name: 'total', limit: 6, until: 'never' }, {}, queue);
    await app.until('five quick jobs', () => app.runsOf('total').length >= 5);
    expect(app.releases.filter((name) => name === 'total')).toHaveLength(5);
  });

  test('a job gets its turn on a busy worker while other callers keep waiting', async () => {
    await using app = await startApp();
    await using _ = app.contend(app.outside.lock('vendor'), 3);
    await app.startWorker({ concurrency: 1 });
    await app.add(1, { name: 'vendor' });
    await app.add(9, { name: 'other', limit: 9, ms: 700 });
    await app.until('its run', () => app.runsOf('vendor').length === 1);
    expect(app.runsOf('other').length).toBeLessThan(9);
  });

  test('a job gets its turn even if its pass expires before a slot is free', NIGHTLY, async () => {
    await using app = await startApp();
    await using _ = app.contend(app.outside.lock('vendor'), 3);
    await app.startWorker({ concurrency: 1 });
    await app.add(1, { name: 'vendor' });
    await app.add(4, { name: 'other', limit: 9, ms: 7_000 });
    await app.until('its run', () => app.runsOf('vendor').length === 1);
    expect(app.runsOf('other').length).toBeLessThan(3);
  });

  test('such a job leaves its slot if the lock stays taken', NIGHTLY, async () => {
    await using app = await startApp();
    const blocker = await app.outside.lock('vendor').acquire();
    await app.startWorker({ concurrency: 1 });
    await app.park(1, { name: 'vendor' });
    await app.waiters(1, 'vendor');
    await app.add(2, { name: 'other', until: 'go' });
    await app.until('the slow job', () => app.runs.length === 1);
    await blocker.release();
    const next = await app.outside.lock('vendor').acquire();
    app.open('go');
    await app.completed(2);
    await next.release();
    await app.completed(3);
    expect([app.failures, app.errors]).toEqual([[], []]);
    await app.noKeysLeft();
  });

  test.for(['removed', 'broken'])(
    'the permit of a job that is %s is free at once, even with minHoldMs',
    async (how) => {
      await using app = await startApp();
      const blocker = await app.outside.lock('acme').acquire();
      await app.startWorker({
        lockOf: (job, holdfast) =>
          job.attemptsStarted > 1
            ? Promise.reject(new Error('gone'))
            : holdfast.lock('acme', { minHoldMs: 600_000 }),
      });
      const [job] = await app.park(1, { name: 'acme' });
      await app.waiters(1, 'acme');
      if (how === 'removed') await job.remove();
      await blocker.release();
      await app.released(1, 'acme');
      await app.outside.lock('acme').use(() => {});
      await app.noKeysLeft();
      expect(app.errors).toEqual([]);
    },
  );
});

test("a lockOf that is slower than a job's deadline keeps its place", NIGHTLY, async () => {
  await using app = await startApp();
  const blocker = await app.outside.lock('acme').acquire();
  await app.startWorker({
    concurrency: 1,
    async lockOf(job, holdfast) {
      if (job.id === '1' && job.attemptsStarted > 1)
        await new Promise((resolve) => setTimeout(resolve, 7_500));
      return lockOf(job, holdfast);
    },
  });
  await app.park(3, { name: 'acme' });
  await app.startWorker({ concurrency: 1 });
  await blocker.release();
  await app.completed(3);
  expect(app.runs.map(({ id }) => id)).toEqual(['1', '2', '3']);
});
