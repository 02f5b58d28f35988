/** No backlog of `holdfast/bullmq` stands still, and neither a long queue nor a paused one costs more. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Job, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { describe, expect, test, vi } from 'vitest';
import { locked } from '../../../src/integrations/bullmq/index.ts';
import { type Data, startApp } from './app.ts';

const EXTENDED = { tags: ['extended'] };

describe.concurrent('a backlog keeps moving', () => {
  test('in a long queue, if its promotions are slower than the fetches of new jobs', async () => {
    await using app = await startApp();
    const blocker = await app.outside.lock('acme').acquire();
    const { worker, queue } = await app.startWorker({ concurrency: 2 });
    await app.park(5, { name: 'acme' });
    await app.waiters(1, 'acme');
    // Each promotion arrives only after three more jobs have started.
    const backend = queue.getBackend();
    const promote = backend.promote.bind(backend);
    backend.promote = async (id) => {
      const started = app.runs.length;
      await app.until('three jobs', () => app.runs.length >= Math.min(started + 3, 1_000));
      await promote(id);
    };
    await worker.pause();
    await app.add(1_000, { name: 'other', limit: 100, ms: 20 });
    await worker.resume();
    await blocker.release();
    await app.until('the backlog', () => app.runsOf('acme').length === 5);
    expect(app.runsOf('other').length).toBeLessThan(900);
  });

  test.for([0, 3])('behind jobs of priority %i that go to another processor', EXTENDED, async (priority) => {
    await using app = await startApp();
    const blocker = await app.outside.lock('acme').acquire();
    const limited = locked(
      app.newQueue(),
      () => app.outside.lock('acme'),
      (job) => app.work(job),
    );
    const route = (job: Job<Data>) => (job.data.name === 'acme' ? limited(job) : app.work(job));
    const worker = new Worker('work', route, { connection: app.connection, concurrency: 2 });
    await using _ = { [Symbol.asyncDispose]: () => worker.close() };
    await app.park(3, { name: 'acme' }, { priority });
    await app.add(600, { name: 'other', ms: 100 }, { priority });
    await blocker.release();
    await app.until('the backlog', () => app.runsOf('acme').length === 3);
    expect(app.runsOf('other').length).toBeLessThan(500);
  });

  test('after drain(true) has removed a long one behind a total', async () => {
    await using app = await startApp();
    const blocker = await app.outside.semaphore('total', { limit: 2 }).acquire(2);
    await app.startWorker({ concurrency: 50 });
    await app.park(600, { name: 'acme', limit: 1, total: 2 });
    await app.queue.drain(true);
    await app.add(1, { name: 'acme', limit: 1, total: 2 });
    await blocker.release();
    await app.completed(1);
    await app.noKeysLeft();
  });
});

test('a wrapper may pass on only the job, which can then be removed while it is parked', async () => {
  await using app = await startApp();
  const blocker = await app.outside.lock('acme').acquire();
  const processor = locked(
    app.newQueue(),
    () => app.outside.lock('acme'),
    (job) => app.work(job),
  );
  const worker = new Worker<Data>('work', (job) => processor(job), { connection: app.connection });
  await using _ = { [Symbol.asyncDispose]: () => worker.close() };
  const [job] = await app.park(2, { name: 'acme' });
  await job.remove();
  await blocker.release();
  await app.completed(1);
  expect([app.runs.map(({ id }) => id), app.errors]).toEqual([['2'], []]);
});

describe.concurrent('the cost', () => {
  test("of waiting does not include a job's data", EXTENDED, async () => {
    await using app = await startApp();
    await app.outside.lock('acme').acquire();
    await app.startWorker();
    await app.park(1, { name: 'acme', until: 'x'.repeat(1_000_000) });
    await app.waiters(1, 'acme');
    const sentBytes = async () =>
      Number(/total_net_output_bytes:(\d+)/.exec(String(await app.server.command('INFO', 'stats')))?.[1]);
    const before = await sentBytes();
    // A wait checks its job every five seconds.
    await sleep(6_000);
    expect((await sentBytes()) - before).toBeLessThan(100_000);
  });

  test('of a paused queue does not grow with the number of its lines', EXTENDED, async () => {
    await using app = await startApp();
    const names = Array.from({ length: 200 }, (_, i) => `tenant${i}`);
    const blockers = await Promise.all(names.map((name) => app.outside.lock(name).acquire()));
    await app.startWorker();
    for (const name of names) await app.add(1, { name });
    await app.delayed(200);
    await app.queue.pause();
    await Promise.all(blockers.map((blocker) => blocker.release()));
    await app.until('200 unused passes', () => app.releases.length === 200);
    expect(await app.commandsPerSecond(7_000)).toBeLessThan(60);
    await app.queue.resume();
    await app.completed(200);
  });
});

test('closing the worker, the instance and the queue in a row sends nothing after QUIT', async () => {
  await using app = await startApp();
  await app.outside.semaphore('busy', { limit: 8 }).acquire(8);
  await app.add(200, { name: 'acme', limit: 4 });
  for (let round = 0; round < 8; round++) {
    const { queue, stop } = await app.startWorker();
    await app.add(8, { name: 'busy', limit: 8 }, { lifo: true });
    await app.until('more jobs', async () => (await queue.getDelayedCount()) >= 8 * (round + 1));
    const sent = vi.spyOn(Redis.prototype, 'sendCommand');
    await stop();
    const quit = sent.mock.calls.findLastIndex(([{ name }]) => name === 'quit');
    expect(sent.mock.contexts.slice(quit + 1)).not.toContain(sent.mock.contexts[quit]);
    sent.mockRestore();
  }
  expect(app.errors).toEqual([]);
});
