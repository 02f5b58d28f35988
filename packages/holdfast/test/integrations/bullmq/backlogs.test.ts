/** `getBacklogs` and `getJobPosition`, compared with the jobs that were added, and with the order of their starts. */
import { expect, test } from 'vitest';
import { getBacklogs, getJobPosition } from '../../../src/integrations/bullmq/index.ts';
import { parkMs } from '../../../src/integrations/bullmq/parking.ts';
import { NIGHTLY } from '../../suites/tiers.ts';
import { type App, startApp } from './app.ts';

const info = async (app: App, section: string, field: string) =>
  Number(new RegExp(`${field}[:=]([\\d.]+)`).exec(String(await app.server.command('INFO', section)))?.[1]);

test('lists each backlog with its length, age and cause, also after the last worker has stopped', async () => {
  await using app = await startApp();
  expect(await getBacklogs(app.queue)).toEqual([]);
  await app.outside.semaphore('total', { limit: 3 }).acquire(3);
  await app.outside.semaphore('own', { limit: 1 }).acquire();
  await app.outside.lock('plain').acquire();
  const { stop } = await app.startWorker({ concurrency: 1 });
  const addedAt = Date.now();
  await app.park(9, { name: 'own', limit: 1, total: 3 });
  const parkedAt = Date.now();
  await app.park(4, { name: 'plain' });
  await app.park(12, { name: 'z', limit: 1, total: 3 });
  await app.add(2, { name: 'plain' }, { delay: 5_400_123 });
  await app.waiters(1, 'total', 'semaphore');

  const askedAt = Date.now();
  const backlogs = await getBacklogs(app.queue);
  expect(backlogs).toMatchObject([
    { names: ['total', 'z'], count: 12, waitsFor: ['total'] },
    { names: ['own', 'total'], count: 9, waitsFor: ['own'] },
    { names: ['plain'], count: 4, waitsFor: ['plain'] },
  ]);
  expect(backlogs[1]?.waitedMs).toBeGreaterThanOrEqual(askedAt - parkedAt - 1);
  expect(Date.now() - addedAt + 1).toBeGreaterThanOrEqual(Number(backlogs[1]?.waitedMs));

  await stop();
  const writes = () => info(app, 'persistence', 'rdb_changes_since_last_save');
  const [before, delayed] = [await writes(), await app.queue.getDelayedCount()];
  const counts = (await getBacklogs(app.queue)).map(({ count }) => count);
  expect(counts.reduce((a, b) => a + b)).toBe(delayed - 2);
  expect(await writes()).toBe(before);
});

test('positions are the order in which the jobs start', async () => {
  await using app = await startApp();
  const lease = await app.outside.lock('acme').acquire();
  await app.startWorker({ concurrency: 1 });
  const jobs = [
    ...(await app.park(3, { name: 'acme' }, { priority: 5 })),
    ...(await app.park(3, { name: 'acme' })),
  ];
  const ids = jobs.map(({ id }) => id as string);
  expect(await Promise.all(ids.map((id) => getJobPosition(app.queue, id)))).toEqual([4, 5, 6, 1, 2, 3]);
  await lease.release();
  await app.completed(6);
  // The job that was first in the line before the others passed it is already waiting.
  expect(app.runs.map(({ id }) => id).filter((id) => id !== '1')).toEqual(['4', '5', '6', '2', '3']);
  expect([await getBacklogs(app.queue), await getJobPosition(app.queue, '2')]).toEqual([[], undefined]);
});

test('a job that the application has removed or put off is not parked', async () => {
  await using app = await startApp();
  await app.outside.lock('acme').acquire();
  await app.startWorker({ concurrency: 1 });
  const [, removed, putOff] = await app.park(4, { name: 'acme' });
  await Promise.all([removed?.remove(), putOff?.changeDelay(600_000)]);
  expect(await getBacklogs(app.queue)).toMatchObject([{ count: 2 }]);
  for (const id of ['2', '3', 'unknown', 'wait']) expect(await getJobPosition(app.queue, id)).toBeUndefined();
});

test('jobs with different weights are one backlog', async () => {
  await using app = await startApp();
  await app.outside.semaphore('gpu', { limit: 4 }).acquire(4);
  await app.startWorker({
    lockOf: ({ data: { n = 0 } }, holdfast) =>
      holdfast.all([{ semaphore: holdfast.semaphore('gpu', { limit: 4 }), permits: 1 + (n % 2) }]),
  });
  await app.park(10, { name: 'gpu' });
  expect(await getBacklogs(app.queue)).toMatchObject([{ names: ['gpu'], count: 10, waitsFor: ['gpu'] }]);
});

test('jobs that 4.0 has parked are counted, and get their names from a later job of their line', async () => {
  await using app = await startApp();
  await app.outside.lock('acme').acquire();
  await app.outside.lock('other').acquire();
  await app.startWorker({ concurrency: 1 });
  await app.park(3, { name: 'acme' });
  await app.park(2, { name: 'other' });
  await app.waiters(1, 'other');
  const places = app.queue.toKey('holdfast:places');
  for (const id of ['1', '2', '3', '4', '5']) {
    const { names, since, ...old } = JSON.parse(String(await app.server.command('HGET', places, id)));
    await app.server.command('HSET', places, id, JSON.stringify(old));
  }
  expect(await getBacklogs(app.queue)).toMatchObject([
    { names: [], count: 3 },
    { names: [], count: 2 },
  ]);
  await app.park(1, { name: 'acme' });
  expect(await getBacklogs(app.queue)).toMatchObject([{ names: ['acme'], count: 4 }, { names: [] }]);
});

test('refuses what is not a queue, or not an id', async () => {
  await using app = await startApp();
  await expect(getBacklogs('work' as never)).rejects.toThrow('queue must be a BullMQ Queue, got "work"');
  await expect(getJobPosition(app.queue, undefined as never)).rejects.toThrow('jobId must be a string');
});

test('100,000 parked jobs cost one command each, in many short scripts', NIGHTLY, async () => {
  await using app = await startApp();
  await app.outside.semaphore('total', { limit: 3 }).acquire(3);
  const { stop } = await app.startWorker({ concurrency: 1 });
  await app.park(5, { name: 'tenant:0', limit: 1, total: 3 });
  await stop();
  // The others are copies of a real job's place.
  const client = await app.queue.getBackend().client;
  const places = app.queue.toKey('holdfast:places');
  const place = JSON.parse(String(await client.hget(places, '5')));
  await app.server.command('DEL', places);
  for (let from = 0; from < 100_000; from += 1_000) {
    const copies = Array.from({ length: 1_000 }, (_, i) => {
      const id = `job${from + i}`;
      const lines = place.lines.with(0, [String(i).padEnd(27, '-'), 1]);
      const text = JSON.stringify({ ...place, lines, names: [`tenant:${i}`, 'total'] });
      return [client.hset(places, { [id]: text }), client.hset(app.queue.toKey(id), { delay: parkMs(id) })];
    });
    await Promise.all(copies.flat());
  }
  await app.server.command('CONFIG', 'RESETSTAT');
  const backlogs = await getBacklogs(app.queue);
  expect(backlogs.map(({ count }) => count)).toEqual(Array(1_000).fill(100));
  expect(await info(app, 'commandstats', 'cmdstat_hscan:calls')).toBeGreaterThan(150);
  expect(await info(app, 'stats', 'total_commands_processed')).toBeLessThan(101_000);
});
