// @module-tag nightly
/** Compiles the files of docs/stack/bullmq.md, and runs them as worker processes. */
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Queue } from 'bullmq';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually, installPackages, startServer, startWorker } from '../../../../testkit/src/index.ts';
import { createProject, type Project, ROOT } from '../support/project.ts';

const PAGES = ['docs/stack/bullmq.md', 'docs/recipes/README.md'].map((file) =>
  readFileSync(join(ROOT, file), 'utf8'),
);

/** What the page leaves to its reader. A job records its start, and runs until the key `go` exists. */
const OWN_FILES = {
  'app.ts': `
import { setTimeout as sleep } from 'node:timers/promises';
import { redis } from './connect.ts';
export interface ExportData { tenant: string }
export const connection = { host: '127.0.0.1', port: Number(new URL(process.env.REDIS_URL!).port) };
export const loadPlan = async (tenant: string) => ({ limit: tenant === 'pro' ? 4 : 1, changedAt: new Date(1) });
export async function runExport({ tenant }: ExportData, signal: AbortSignal) {
  await redis.rpush('started', tenant);
  while (!(await redis.exists('go'))) await sleep(20, undefined, { signal });
}`,
  'sandboxed.ts': `
import type { SandboxedJob } from 'bullmq';
import { type ExportData, runExport } from './app.ts';
export default (job: SandboxedJob<ExportData>, _: string, signal: AbortSignal) => runExport(job.data, signal);`,
  'run-sandbox.ts': `
import { worker } from './sandbox.ts';
process.on('message', (id: string) => worker.cancelJob(id));`,
  'refused.ts': `
import { Queue } from 'bullmq';
import { connection } from './app.ts';
import { processorOf } from './plans.ts';
export default processorOf(new Queue('export', { connection }));`,
  'run-refused.ts': `
import { Worker } from 'bullmq';
import { connection } from './app.ts';
new Worker('export', new URL('./refused.js', import.meta.url), { connection, useWorkerThreads: true });`,
  'run.ts': `
import { Queue, Worker } from 'bullmq';
import { connection } from './app.ts';
const { processorOf } = await import(process.argv[2]!);
new Worker('export', processorOf(new Queue('export', { connection }), 1_000), { connection, concurrency: 100 });`,
  'run-unpark.ts': `
import { Queue } from 'bullmq';
import { connection } from './app.ts';
import { unpark } from './unpark.ts';
await unpark(new Queue('export', { connection }));
process.exit();`,
  'nest.ts': `
import { BullModule } from '@nestjs/bullmq';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { HoldfastModule } from 'holdfast/nestjs';
import { connection } from './app.ts';
import { redis } from './connect.ts';
import { ExportProcessor } from './export.processor.ts';
@Module({
  imports: [
    HoldfastModule.forRoot({ client: redis, prefix: 'lock', drainMs: 600_000 }),
    BullModule.forRoot({ connection }),
    BullModule.registerQueue({ name: 'export' }),
  ],
  providers: [ExportProcessor],
})
class App {}
const app = await NestFactory.createApplicationContext(App, { logger: false });
process.on('message', (id: string) => app.get(ExportProcessor).worker.cancelJob(id));
process.once('SIGTERM', () => app.close().then(() => redis.quit()).then(() => process.disconnect!()));`,
};

let project: Project;
beforeAll(async () => {
  const nest = { '@nestjs/common': '12.9.0', '@nestjs/core': '12.9.0', '@nestjs/bullmq': '12.0.2' };
  const peers = { bullmq: '6.9.14', ioredis: '6.2.0', 'reflect-metadata': '0.2.2', rxjs: '7.8.2' };
  project = createProject(await installPackages({ ...nest, ...peers }));
  const write = (file: string, text: string) => writeFileSync(join(project.path, file), text);
  for (const [, file = '', code = ''] of PAGES.join('').matchAll(
    /^```(?:ts|typescript)\n\/\/ (\S+)\n(.*?)^```$/gms,
  ))
    write(file, code);
  for (const [file, code] of Object.entries(OWN_FILES)) write(file, code);
  write('package.json', '{ "type": "module" }');
  const compilerOptions = {
    ...{ target: 'esnext', module: 'nodenext', strict: true, skipLibCheck: true, types: ['node'] },
    ...{ experimentalDecorators: true, emitDecoratorMetadata: true, rewriteRelativeImportExtensions: true },
  };
  write('tsconfig.json', JSON.stringify({ compilerOptions }));
  const tsc = [join(ROOT, 'node_modules/typescript/bin/tsc'), '-p', project.path];
  expect((await promisify(execFile)(process.execPath, tsc).catch((error) => error)).stdout).toBe('');
}, 400_000);
afterAll(() => project?.[Symbol.dispose]());

async function start(file: string, ...args: string[]) {
  const stack = new AsyncDisposableStack();
  const server = stack.use(await startServer());
  const queue = new Queue('export', { connection: { host: '127.0.0.1', port: server.port } });
  stack.defer(() => queue.close());
  const run = (one: string) =>
    stack.use(startWorker(join(project.path, one), { args, env: { REDIS_URL: server.url } }));
  const worker = run(file);
  const started = async () => (await server.command('LRANGE', 'started', 0, -1)) as string[];
  return {
    server,
    queue,
    worker,
    run,
    started,
    add: (tenants: string[]) =>
      queue.addBulk(tenants.map((tenant) => ({ name: 'export', data: { tenant } }))),
    /** Waits for these numbers of jobs. Active ones have begun their work. */
    reach: (counts: Record<string, number>) =>
      eventually(
        async () => {
          const now = await queue.getJobCounts();
          expect(now, worker.stderr).toMatchObject(counts);
          return (await started()).length >= Number(now.active) + Number(now.completed);
        },
        { withinMs: 45_000 },
      ),
    async terminate() {
      process.kill(worker.pid, 'SIGTERM');
      expect([await worker.exited, worker.stderr]).toEqual([{ code: 0, signal: null }, '']);
    },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

test.for(['worker.js', 'nest.js'])(
  '%s runs two jobs of each tenant, and exits while others are parked',
  async (file) => {
    await using app = await start(file);
    await app.add(['a', 'a', 'a', 'a', 'b', 'b', 'b']);
    await app.reach({ active: 4, delayed: 3 });
    expect((await app.started()).sort()).toEqual(['a', 'a', 'b', 'b']);
    await app.server.command('SET', 'go', 1);
    await app.reach({ completed: 7 });

    await app.server.command('DEL', 'go');
    await app.add(Array(30).fill('a'));
    await app.reach({ active: 2, delayed: 28 });
    const exit = app.terminate();
    await app.server.command('SET', 'go', 1);
    await exit;
    expect(await app.queue.getJobCounts()).toMatchObject({ active: 0, failed: 0 });
  },
);

test("NestJS passes a job's cancellation on", async () => {
  await using app = await start('nest.js');
  await app.add(['a']);
  await app.reach({ active: 1 });
  app.worker.send('1');
  await app.reach({ failed: 1 });
});

test("the first worker starts a new tenant's job before the backlogs of many others have run", async () => {
  await using app = await start('worker.js');
  await app.add([...Array.from({ length: 150 }, (_, i) => `busy${Math.floor(i / 10)}`), 'new']);
  await app.reach({ active: 8, delayed: 143 });
  await app.server.command('SET', 'go', 1);
  await app.reach({ completed: 151 });
  expect((await app.started()).indexOf('new')).toBeLessThan(75);
});

test('a sandbox runs under the limit, and gets the signal', async () => {
  await using app = await start('run-sandbox.js');
  await app.add(['a', 'a', 'a', 'a']);
  await app.reach({ active: 2, delayed: 2 });
  const [running] = await app.queue.getActive();
  app.worker.send(String(running?.id));
  await app.reach({ failed: 1, active: 2, delayed: 1 });
  await app.server.command('SET', 'go', 1);
  await app.reach({ completed: 3 });
});

test('locked inside a sandbox fails its job, and names the section with the right form', async () => {
  await using app = await start('run-refused.js');
  await app.add(['a']);
  await app.reach({ failed: 1 });
  const [, section] =
    /"(.+)" in docs\/stack\/bullmq\.md/.exec(String((await app.queue.getJob('1'))?.failedReason)) ?? [];
  expect(PAGES[0]).toContain(`\n## ${section}\n`);
  expect(await app.started()).toEqual([]);
});

test("a handler skips a scheduler's late iterations, and runs the later ones", async () => {
  await using app = await start('run.js', './scheduled.js');
  await app.add(['a']);
  await app.reach({ active: 1 });
  await app.queue.upsertJobScheduler('sync', { every: 1_000, limit: 8 }, { data: { tenant: 'a' } });
  await eventually(async () => (await app.queue.getDelayedCount()) >= 6, { withinMs: 45_000 });
  await app.server.command('SET', 'go', 1);
  await eventually(async () => (await app.queue.getCompletedCount()) === 9, { withinMs: 45_000 });
  // The first job and the last iterations have run, and at least three iterations were over two seconds old.
  expect((await app.started()).length).toBeOneOf([2, 3, 4, 5, 6]);
});

test('each plan has its limit, within a total of six', async () => {
  await using app = await start('run.js', './plans.js');
  await app.add([...Array(6).fill('pro'), 'a', 'a']);
  await app.reach({ active: 5, delayed: 3 });
  await app.add(['b', 'c', 'd']);
  await app.reach({ active: 6, delayed: 5 });
  expect((await app.started()).filter((tenant) => tenant === 'pro')).toHaveLength(4);
  await app.server.command('SET', 'go', 1);
  await app.reach({ completed: 11 });
});

test('20 jobs start in a second, also while earlier ones still run', async () => {
  await using app = await start('run.js', './rate.js');
  await app.add(['warm-up']);
  await app.reach({ active: 1 });
  const since = performance.now();
  await app.add(Array.from({ length: 61 }, (_, i) => `tenant${i}`));
  await app.reach({ active: 62, delayed: 0 });
  expect(performance.now() - since).toBeGreaterThan(3_000);
});

test("unpark() promotes the parked jobs, and not the application's own", async () => {
  await using app = await start('worker.js');
  const later = await app.queue.add('export', { tenant: 'later' }, { delay: 5_400_123 });
  // As after a failed attempt whose backoff has jitter.
  await app.server.command('HSET', app.queue.toKey(String(later.id)), 'ats', 1);
  await app.add(Array(9).fill('a'));
  await app.reach({ active: 2, delayed: 8 });
  await app.worker.kill9();
  expect(await app.run('run-unpark.js').exited).toEqual({ code: 0, signal: null });
  expect(await app.queue.getWaitingCount()).toBe(7);
  expect((await app.queue.getDelayed()).map(({ data }) => data.tenant)).toEqual(['later']);
});

test('other jobs pass a bulk that has a priority', async () => {
  await using app = await start('worker.js');
  await app.queue.pause();
  await app.queue.addBulk(
    Array(500).fill({ name: 'export', data: { tenant: 'bulk' }, opts: { priority: 1 } }),
  );
  await app.add(['small']);
  await app.queue.resume();
  await app.reach({ active: 3 });
  await app.reach({ delayed: 498 });
  const [small, lastOfBulk] = await Promise.all(['501', '500'].map((id) => app.queue.getJob(id)));
  expect(lastOfBulk?.processedOn).toBeGreaterThan(Number(small?.processedOn));
});
