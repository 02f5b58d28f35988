// @module-tag nightly
/** Compiles the files of docs/stack/bullmq.md, and runs them as worker processes. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually, freePort, installPackages } from '../../../../testkit/src/index.ts';
import { createProject, type Project } from '../support/project.ts';
import { compile, startIn } from './manual.ts';

const OWN_FILES = {
  'run-admin.ts': `
import express from 'express';
import { register } from 'prom-client';
import { admin } from './admin.ts';
import './gauge.ts';
const app = express().use('/admin', admin).get('/metrics', async (_, response) => response.send(await register.metrics()));
app.listen(Number(process.argv[2]), '127.0.0.1');`,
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
  const admin = { express: '5.3.0', '@types/express': '5.0.6', 'prom-client': '15.1.3' };
  project = createProject(await installPackages({ ...nest, ...peers, ...admin }));
  await compile(project, 'docs/stack/bullmq.md', OWN_FILES);
}, 400_000);
afterAll(() => project?.[Symbol.dispose]());

const start = (file: string, ...args: string[]) => startIn(project, file, args);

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

test('the admin routes and the gauge show the backlogs, for as long as they last', async () => {
  const port = await freePort();
  await using app = await start('worker.js', String(port));
  app.run('run-admin.js');
  const get = (path: string) =>
    eventually(() => fetch(`http://127.0.0.1:${port}/${path}`), { withinMs: 45_000 });
  const samples = async () => (await (await get('metrics')).text()).match(/^export_parked_jobs.*/gm) ?? [];
  await app.add([...Array(5).fill('a'), ...Array(9).fill('b')]);
  await app.reach({ active: 4, delayed: 10 });
  const [last] = await app.add(['b']);
  await app.reach({ active: 4, delayed: 11 });
  expect(await (await get('admin/backlogs')).json()).toMatchObject([
    { names: expect.arrayContaining(['tenant:b']), count: 8 },
    { names: expect.arrayContaining(['tenant:a']), count: 3 },
  ]);
  expect(await (await get(`admin/jobs/${last?.id}`)).json()).toEqual({ position: 8 });
  expect(await samples()).toEqual([
    expect.stringMatching(/tenant:b.* 8$/),
    expect.stringMatching(/tenant:a.* 3$/),
  ]);
  await app.server.command('SET', 'go', 1);
  await app.reach({ completed: 15 });
  expect(await samples()).toEqual([]);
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
