/** What a handler of `holdfast/bullmq` gets, and what becomes of its job. */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  createPostgresBackend,
  DelayedError,
  type Job,
  type Processor,
  Queue,
  UnrecoverableError,
  Worker,
} from 'bullmq';
import { describe, expect, expectTypeOf, test } from 'vitest';
import { aborted, startServer, temporaryFolder } from '../../../../testkit/src/index.ts';
import { Holdfast, type Lease, type LeaseSet, type SemaphoreLease } from '../../../src/index.ts';
import { locked } from '../../../src/integrations/bullmq/index.ts';
import { Lines } from '../../../src/integrations/bullmq/lines.ts';
import { type App, type Data, lockOf, startApp } from './app.ts';

describe.concurrent('a job that has waited', () => {
  test.for([
    { kind: 'a lock', data: {}, peak: 1 },
    { kind: 'a semaphore', data: { limit: 3 }, peak: 3 },
    { kind: 'all()', data: { limit: 3, total: 2 }, peak: 2 },
  ])('runs once under $kind in any worker, and uses no attempt', async ({ data, peak }) => {
    await using app = await startApp();
    await Promise.all([app.startWorker(), app.startWorker()]);
    await app.add(20, { name: 'acme', until: 'go', ...data });
    await app.delayed(20 - peak);
    app.open('go');
    await app.completed(20);
    expect(app.runs).toHaveLength(20);
    expect(app.peaks.acme).toBe(peak);
    expect((await app.queue.getCompleted()).map((job) => job.attemptsMade)).toEqual(Array(20).fill(1));
    expect([...app.failures, ...app.errors]).toEqual([]);
    await app.noKeysLeft();
  });

  test('gets the leases of all(), with their permits and slots, and returns its result', async () => {
    await using app = await startApp();
    const setOf = (holdfast: Holdfast) =>
      holdfast.all([
        'model',
        { semaphore: holdfast.semaphore('gpus', { limit: 3, slots: true }), permits: 2 },
      ]);
    const blocker = await setOf(app.outside).acquire();
    await app.startWorker({
      lockOf: async (_, holdfast) => setOf(holdfast),
      handler: (_, set) =>
        'leases' in set &&
        set.leases.map((lease) => [lease.name, (lease as SemaphoreLease).slots?.length ?? 0]),
    });
    await app.park(1, { name: 'model' });
    await app.waiters(1, 'model');
    await blocker.release();
    await app.completed(1);
    expect(Object.fromEntries((await app.queue.getCompleted())[0]?.returnvalue)).toEqual({
      model: 0,
      gpus: 2,
    });
  });

  test.for([{ reentrant: true }, { localTurns: true }, { renew: false }, { waitMs: 0, maxWaiters: 0 }])(
    'runs under a lock with %j, and frees it',
    async (options) => {
      await using app = await startApp();
      const blocker = await app.outside.lock('acme').acquire();
      const { holdfast } = await app.startWorker({
        lockOf: (_, own) => own.lock('acme', options),
        handler: (job, lease) =>
          'reentrant' in options
            ? holdfast.lock('acme', options).use(() => app.work(job), { within: lease })
            : app.work(job),
      });
      await app.park(4, { name: 'acme' });
      await app.waiters(1, 'acme');
      await blocker.release();
      await app.completed(4);
      expect(app.peaks.acme).toBe(1);
      expect(await app.outside.inspect('acme')).toMatchObject({ state: 'free' });
      expect([...app.failures, ...app.errors]).toEqual([]);
    },
  );

  test('counts minHoldMs from its own start, however long its permit has waited for a worker', async () => {
    await using app = await startApp();
    const blocker = await app.outside.semaphore('rate', { limit: 1 }).acquire();
    const starts: number[] = [];
    await app.startWorker({
      concurrency: 1,
      lockOf: (job, holdfast) =>
        job.data.name === 'rate'
          ? holdfast.semaphore('rate', { limit: 1, minHoldMs: 500 })
          : lockOf(job, holdfast),
      handler: (job) => (job.data.name === 'rate' ? starts.push(job.processedOn as number) : app.work(job)),
    });
    await app.park(2, { name: 'rate' });
    await app.waiters(1, 'rate', 'semaphore');
    await app.add(1, { name: 'slow', ms: 700 });
    await app.until('the slow job', () => app.runs.length === 1);
    await blocker.release();
    await app.completed(3);
    const second = (await app.queue.getJob('2')) as Job;
    expect(Number(second.finishedOn) - Number(starts[0])).toBeGreaterThanOrEqual(500);
  });

  test('works with Holdfast.inMemory()', async () => {
    await using app = await startApp();
    await using holdfast = Holdfast.inMemory();
    await app.startWorker({ holdfast });
    await app.add(6, { name: 'acme', limit: 2, total: 5, until: 'go' });
    await app.delayed(4);
    app.open('go');
    await app.completed(6);
    expect(app.peaks.acme).toBe(2);
  });
});

describe.concurrent('attempts', () => {
  test("a job's own error uses one, and its backoff is respected", async () => {
    await using app = await startApp();
    await app.startWorker({
      async handler(job) {
        await app.work(job);
        throw new Error('no such file');
      },
    });
    await app.add(4, { name: 'acme', ms: 20 }, { attempts: 2, backoff: 600_000 });
    await app.until('four failures', () => app.failures.length === 4);
    await app.noKeysLeft();
    const delayed = await app.queue.getDelayed();
    expect(delayed.map(({ attemptsMade, delay }) => [attemptsMade, delay])).toEqual(
      Array(4).fill([1, 600_000]),
    );
  });

  /** Takes the lease away, and lets the holder find out. */
  async function loseLease(app: App, lease: Pick<Lease, 'renew'>): Promise<void> {
    await app.outside.lock('acme').forceRelease();
    await lease.renew();
  }

  test('a job that keeps losing its lease starts again three times, whatever it logs, and then fails', async () => {
    await using app = await startApp();
    let starts = 0;
    await app.startWorker({
      async handler(job, lease) {
        await job.log(`start ${++starts}`);
        await loseLease(app, lease);
        lease.signal.throwIfAborted();
      },
    });
    await app.add(1, { name: 'acme' }, { keepLogs: 1 });
    await app.until('the failure', () => app.failures.length === 1);
    expect(starts).toBe(4);
    expect(app.errors.map(({ name }) => name)).toEqual(Array(3).fill('LeaseLostError'));
    await app.noKeysLeft();
  });

  test('the signal shows a lease that has expired while the event loop was blocked', {
    concurrent: false,
  }, async () => {
    await using app = await startApp();
    await app.startWorker({
      lockOf: (_, holdfast) => holdfast.lock('acme', { ttlMs: 400 }),
      handler(_, { signal }) {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 450);
        return signal.aborted;
      },
    });
    await app.add(1, { name: 'acme' });
    await app.completed(1);
    expect((await app.queue.getCompleted())[0]?.returnvalue).toBe(true);
  });

  test.for<[string, (job: Job) => Promise<unknown>, string]>([
    ['returns', async () => 'done', 'completed'],
    ['throws an UnrecoverableError', () => Promise.reject(new UnrecoverableError('no')), 'failed'],
    [
      'delays its job',
      (job) =>
        job.moveToDelayed(Date.now() + 600_000, job.token).then(() => Promise.reject(new DelayedError())),
      'delayed',
    ],
  ])('a handler that %s after losing its lease has the last word', async ([, end, state]) => {
    await using app = await startApp();
    const { worker } = await app.startWorker({
      handler: (job, lease) => loseLease(app, lease).then(() => end(job)),
    });
    const [job] = await app.add(1, { name: 'acme' });
    await app.until(state, async () => (await job?.getState()) === state);
    await worker.close();
    expect(await app.queue.getJob('1')).toMatchObject({ attemptsStarted: 1 });
    expect(app.errors).toEqual([]);
  });

  test('an error from before the loss was known, or after maxHoldMs, fails the job', async () => {
    await using app = await startApp();
    await app.startWorker({
      lockOf: ({ data }, holdfast) =>
        holdfast.lock(data.name, data.name === 'hangs' ? { maxHoldMs: 500 } : {}),
      async handler(job, { signal }) {
        if (job.data.name === 'hangs') return await app.work(job, signal);
        await app.outside.lock('acme').forceRelease();
        throw new Error('no such file');
      },
    });
    await app.add(1, { name: 'acme' });
    await app.add(1, { name: 'hangs', until: 'never' });
    await app.until('two failures', () => app.failures.length === 2);
    expect(app.failures).toEqual(
      expect.arrayContaining(['no such file', expect.stringContaining('maxHoldMs')]),
    );
    expect(app.errors.filter(({ name }) => name === 'LeaseLostError')).toEqual([]);
  });
});

describe.concurrent('cancelJob()', () => {
  test.for([{}, { limit: 1, total: 1 }])('aborts the signal and frees the lock: %j', async (data) => {
    await using app = await startApp();
    const { worker } = await app.startWorker();
    await app.add(1, { name: 'acme', until: 'never', ...data });
    await app.until('the start', () => app.runs.length === 1);
    await app.park(1, { name: 'acme', ...data });
    expect(worker.cancelJob('1', 'the user has left')).toBe(true);
    await app.completed(1);
    await app.until('the failure', () => app.failures.length > 0);
    expect(app.failures).toEqual(['the user has left']);
    expect(app.runs.map(({ id }) => id)).toEqual(['1', '2']);
  });

  test('is final, even if the lease is lost too', async () => {
    await using app = await startApp();
    const { worker } = await app.startWorker({
      async handler(_, lease) {
        worker.cancelJob('1', 'cancelled');
        await aborted(lease.signal);
        await app.outside.lock('acme').forceRelease();
        await lease.renew();
        throw lease.signal.reason;
      },
    });
    await app.add(1, { name: 'acme' });
    await app.until('the failure', () => app.failures.length > 0);
    expect(await app.queue.getJob('1')).toMatchObject({ attemptsStarted: 1, failedReason: 'cancelled' });
  });

  test.for(['free', 'taken'])('before the start runs no handler, if the lock is %s', async (state) => {
    await using app = await startApp();
    if (state === 'taken') await app.outside.lock('acme').acquire();
    const { worker } = await app.startWorker({
      lockOf(job, holdfast) {
        worker.cancelJob('1', 'cancelled');
        return lockOf(job, holdfast);
      },
    });
    await app.add(1, { name: 'acme' });
    await app.until('the failure', () => app.failures.length > 0);
    expect([app.failures, app.runs]).toEqual([['cancelled'], []]);
    await app.noKeysLeft();
  });
});

describe.concurrent('wrong arguments', () => {
  const anyLock = () => Holdfast.inMemory().lock('any');

  test('are refused at once', async () => {
    await using app = await startApp();
    const call =
      (...args: unknown[]) =>
      () =>
        Reflect.apply(locked, undefined, args);
    expect(call(anyLock, anyLock)).toThrow('queue must be a BullMQ Queue');
    expect(call(app.queue, anyLock(), anyLock)).toThrow('expected a function');
    expect(call(app.queue, anyLock)).toThrow('expected a function');
    expect(call(app.queue, anyLock, async function* () {})).toThrow('generator');
    const other = Object.create(app.queue, { keys: { value: { ...app.queue.keys, delayed: 'later' } } });
    expect(call(other, anyLock, anyLock)).toThrow('does not know the keys');
  });

  test("BullMQ's PostgreSQL backend is refused at once", async () => {
    // The host is an empty folder, where `pg` looks for a unix socket.
    const queue = new Queue('work', { connection: { host: temporaryFolder() } }, createPostgresBackend);
    queue.on('error', () => {});
    expect(() => locked(queue as never, anyLock, () => {})).toThrow("requires BullMQ's Redis backend");
    await queue.close();
  });

  test.for<[string, (app: App) => Queue<Data>, string]>([
    ['name', (app) => app.newQueue({}, 'other'), 'the Queue is bull:other'],
    ['prefix', (app) => app.newQueue({ prefix: 'shop' }), 'the Queue is shop:work'],
    ['database', (app) => app.newQueue({ connection: { ...app.connection, db: 1 } }), 'server and database'],
  ])('a Queue with another %s fails the job', async ([, queueOf, reason]) => {
    await using app = await startApp();
    await app.startWorker({ queue: queueOf(app) });
    await app.add(2, { name: 'acme' });
    await app.until('two failures', () => app.failures.length === 2);
    expect(app.failures).toEqual(Array(2).fill(expect.stringContaining(reason)));
    expect(app.runs).toEqual([]);
  });

  test.for<[string, (holdfast: Holdfast) => unknown, string]>([
    ['a read-write lock', (holdfast) => holdfast.readWrite('acme'), 'read-write lock is not supported'],
    ['its write side', (holdfast) => holdfast.readWrite('acme').write, 'read-write lock is not supported'],
    ['a name', () => 'acme', 'must return a lock, a semaphore or holdfast.all(), got "acme"'],
    ['a semaphore without a limit', (holdfast) => holdfast.semaphore('acme'), 'limit'],
    [
      'more permits than its own limit',
      (holdfast) => holdfast.all([{ semaphore: holdfast.semaphore('acme', { limit: 2 }), permits: 3 }]),
      'could never be acquired',
    ],
  ])('%s fails the job', async ([, choose, reason]) => {
    await using app = await startApp();
    await app.startWorker({ lockOf: (_, holdfast) => choose(holdfast) as never });
    await app.add(1, { name: 'acme' });
    await app.until('the failure', () => app.failures.length === 1);
    expect(app.failures[0]).toContain(reason);
  });
});

describe.concurrent('a fault postpones jobs, and the Queue emits it', () => {
  test("if the locks' user lacks a permission", async () => {
    await using app = await startApp();
    await app.server.command('ACL', 'SETUSER', 'locks', 'on', '>test', '~other:*', '&*', '+@all');
    const holdfast = app.newInstance({ username: 'locks', password: 'test' });
    await app.startWorker({ holdfast });
    await app.park(2, { name: 'acme' });
    expect(app.errors[0]).toMatchObject({ name: 'ServerRefusedError' });
    expect([...app.runs, ...app.failures]).toEqual([]);
  });

  test.for([
    { fault: 'OOM', on: ['CONFIG', 'SET', 'maxmemory', 1], off: ['CONFIG', 'SET', 'maxmemory', 0] },
    {
      fault: 'NOREPLICAS',
      on: ['CONFIG', 'SET', 'min-replicas-to-write', 1],
      off: ['CONFIG', 'SET', 'min-replicas-to-write', 0],
    },
  ])("if the locks' server answers $fault", { tags: ['extended'] }, async ({ fault, on, off }) => {
    await using locks = await startServer();
    await using app = await startApp();
    await app.startWorker({ holdfast: app.newInstance({ port: locks.port }, { commandTimeoutMs: 500 }) });
    await locks.command(...on);
    await app.park(5, { name: 'acme', limit: 2, total: 3 });
    expect(app.errors[0]).toMatchObject({ reply: fault });
    await locks.command(...off);
    await app.completed(5);
    expect([app.runs.length, app.failures]).toEqual([5, []]);
  });

  test('if the instance is closed', async () => {
    await using app = await startApp();
    const { holdfast } = await app.startWorker();
    await holdfast.close();
    await app.park(1, { name: 'acme' });
    expect(app.errors[0]).toMatchObject({ name: 'ClosedError' });
    expect(app.failures).toEqual([]);
  });

  test("if the Queue's user may not run scripts", async () => {
    await using app = await startApp();
    const grant = (rule: string) =>
      app.server.command('ACL', 'SETUSER', 'jobs', 'on', '>test', '~*', '+@all', rule);
    await grant('-@scripting');
    await app.startWorker({
      queue: app.newQueue({ connection: { ...app.connection, username: 'jobs', password: 'test' } }),
    });
    await app.add(1, { name: 'acme' });
    await app.until('a second fetch', async () => Number((await app.queue.getJob('1'))?.attemptsStarted) > 1);
    expect(app.errors[0]?.message).toContain('NOPERM');
    await grant('+@scripting');
    await app.completed(1);
    expect(app.failures).toEqual([]);
  });

  test('if the Queue fails while the job is being parked, and its place has been removed', async () => {
    await using app = await startApp();
    const grant = (rule: string) => app.server.command('ACL', 'SETUSER', 'jobs', 'on', '>test', '~*', rule);
    await grant('+@all');
    const blocker = await app.outside.lock('acme').acquire();
    await app.startWorker({
      queue: app.newQueue({ connection: { ...app.connection, username: 'jobs', password: 'test' } }),
      lockOf(job, holdfast) {
        const moveToDelayed = job.moveToDelayed.bind(job);
        job.moveToDelayed = async (...args) => {
          await grant('-@all');
          // The sweep of 4.0 removes its place and its deadline if the worker is cut off for that long.
          await new Lines(app.queue, () => {}).leave(job.id as string, 'failed', job.attemptsStarted);
          await blocker.release();
          await moveToDelayed(...args);
        };
        return holdfast.lock('acme');
      },
    });
    await app.park(1, { name: 'acme' });
    await app.until('several failed commands', () => app.errors.length >= 4);
    await grant('+@all');
    await app.completed(1);
    expect(app.failures).toEqual([]);
  });
});

test("the queue's user needs only the keys under its prefix", async () => {
  await using app = await startApp();
  await app.server.command('ACL', 'SETUSER', 'jobs', 'on', '>test', '~bull:work:*', '+@all');
  const connection = { ...app.connection, username: 'jobs', password: 'test' };
  await app.startWorker({ connection, queue: app.newQueue({ connection }) });
  await app.add(3, { name: 'acme', limit: 1, total: 2, until: 'go' });
  await app.delayed(2);
  await app.waiters(1, 'acme', 'semaphore');
  app.open('go');
  await app.completed(3);
  expect(app.errors).toEqual([]);
});

test('job data, names, results and leases are typed', () => {
  // The compiler checks this function; calling it would need a server.
  const check = (holdfast: Holdfast, typed: Queue<{ tenant: string }, number, 'export'>, untyped: Queue) => {
    const processor = locked(
      typed,
      async (job) => holdfast.semaphore(job.data.tenant, { limit: 2 }),
      async (job, lease) => {
        expectTypeOf(job.name).toEqualTypeOf<'export'>();
        expectTypeOf(lease).toEqualTypeOf<SemaphoreLease>();
        return await sleep(1, 7);
      },
    );
    expectTypeOf(processor).toEqualTypeOf<Processor<{ tenant: string }, number, 'export'>>();
    new Worker('export', processor, { connection: {} });
    const anyLock = () => holdfast.lock('a');
    // @ts-expect-error: the queue's result is a number.
    locked(typed, anyLock, () => 'text');
    // @ts-expect-error: the data has no such field.
    locked(typed, anyLock, (job) => job.data.user);
    locked(
      untyped,
      () => holdfast.all(['a']),
      (_, set) => expectTypeOf(set).toEqualTypeOf<LeaseSet>(),
    );
  };
  expectTypeOf(check).toBeFunction();
});
