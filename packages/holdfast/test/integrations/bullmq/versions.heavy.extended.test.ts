/** Our scripts read BullMQ's keys, so this runs what depends on them on the oldest BullMQ 6 and on ours. */
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { installPackages } from '../../../../testkit/src/index.ts';
import { createProject, ROOT } from '../support/project.ts';
import { startApp } from './app.ts';
import { Fleet, PROGRAM } from './fleet.ts';

test.concurrent.for([
  ['6.0.0', 0],
  ['6.0.0', 7],
  ['latest', 7],
] as const)(
  'on BullMQ %s, jobs of priority %i pass removed ones and a long queue, and survive a deployment',
  { timeout: 400_000 },
  async ([bullmq, priority]) => {
    const peers = bullmq === 'latest' ? ROOT : await installPackages({ bullmq, ioredis: '6.2.0' });
    using project = createProject(peers);
    const program = peers === ROOT ? PROGRAM : join(project.path, 'worker.mjs');
    if (program !== PROGRAM) copyFileSync(PROGRAM, program);
    await using app = await startApp();
    await using fleet = new Fleet(app, program);
    const worker = await fleet.start({ graceMs: 100, concurrency: 3 });

    const [long] = await app.add(1, { name: 'long', limit: 1, ms: 600_000 });
    await app.until('the long job', () => fleet.runs.length === 1);
    const blocker = await app.outside.semaphore('acme', { limit: 1 }).acquire();
    const jobs = await app.park(10, { name: 'acme', limit: 1, total: 2 }, { priority });
    await app.add(2_000, { name: 'other', limit: 100, ms: 100 }, { priority });
    for (const job of jobs.slice(1, 5)) await job.remove();
    await blocker.release();
    await app.until('the backlog', () => fleet.runs.filter(({ name }) => name === 'acme').length === 6);
    await app.queue.drain();
    await app.noKeysLeft();

    expect(await fleet.terminate(worker)).toBe(1);
    expect([await long?.getState(), await app.queue.getFailedCount()]).toEqual(['delayed', 0]);
  },
);
