/** Runs the files of docs/stack/bullmq-recipes.md as worker processes. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import { createProject, type Project, ROOT } from '../support/project.ts';
import { compile, filesOf, startIn, textOf } from './manual.ts';

const PAGE = 'docs/stack/bullmq-recipes.md';
const EXIT_WITH_WORKER = /^process\.on\('disconnect'.*/m.exec(textOf(PAGE))?.[0];

const OWN_FILES = {
  'sandboxed.ts': `
import type { SandboxedJob } from 'bullmq';
import { type ExportData, runExport } from './app.ts';
import { redis } from './connect.ts';
${EXIT_WITH_WORKER}
await redis.client('SETNAME', 'sandbox');
export default (job: SandboxedJob<ExportData>, _: string, signal: AbortSignal) => runExport(job.data, signal);`,
  'run-sandbox.ts': `
import { worker } from './sandbox.ts';
process.on('message', (id: string) => worker.cancelJob(id));`,
  'refused.ts': `
import { Queue } from 'bullmq';
import { connection } from './app.ts';
import { processorOf } from './rate.ts';
export default processorOf(new Queue('export', { connection }));`,
  'run-refused.ts': `
import { Worker } from 'bullmq';
import { connection } from './app.ts';
new Worker('export', new URL('./refused.js', import.meta.url), { connection, useWorkerThreads: true });`,
  'run-unpark.ts': `
import { Queue } from 'bullmq';
import { connection } from './app.ts';
import { unpark } from './unpark.ts';
await unpark(new Queue('export', { connection }));
process.exit();`,
  'shared-rate.ts': String(filesOf(PAGE)['rate.ts']).replace(/`starts:\$\{tenant\}`/, "'starts:all'"),
  'produce.ts': `
import { Queue } from 'bullmq';
import { connection } from './app.ts';
import { add } from './in-order.ts';
const queue = new Queue<{ customer: string }>('export', { connection });
process.on('message', async (inboxes: Record<string, string[]>) => {
  await Promise.all(Object.entries(inboxes).map(async ([customer, texts]) => {
    for (const text of texts) await add(queue, customer, text);
  }));
  process.send!('added');
});
process.send!('ready');`,
  'run-scale.ts': `
import { Queue } from 'bullmq';
import { connection } from './app.ts';
import { workersNeeded } from './scale.ts';
const queue = new Queue('export', { connection });
process.on('message', async () => process.send!(await workersNeeded(queue)));
process.send!('ready');`,
  'run-job.ts': `
import { Queue, Worker } from 'bullmq';
import { locked } from 'holdfast/bullmq';
import { connection, type ExportData } from './app.ts';
import { holdfast } from './connect.ts';
import { handle, lockOf } from './export-job.ts';
const queue = new Queue<ExportData>('export', { connection });
new Worker('export', locked(queue, lockOf(holdfast), handle), { connection, concurrency: 10 });`,
  // In a unit test, the reader's own work needs no Redis.
  'unit/app.ts': `
export interface ExportData { tenant: string }
export const runExport = async (_: ExportData, signal: AbortSignal) => signal.throwIfAborted();`,
  'unit/export-job.ts': String(filesOf(PAGE)['export-job.ts']),
  'unit/export-job.test.ts': String(filesOf(PAGE)['export-job.test.ts']),
};

let project: Project;
beforeAll(async () => {
  project = createProject(ROOT);
  await compile(project, PAGE, OWN_FILES);
}, 200_000);
afterAll(() => project?.[Symbol.dispose]());

const start = (file: string, ...args: string[]) => startIn(project, file, args);
type App = Awaited<ReturnType<typeof start>>;

/** The API that the jobs call. `answer` gets the tenant or customer, and the request's body. */
async function startApi(answer: (who: string, response: ServerResponse, body: string) => void) {
  const server = createServer(async (request, response) =>
    answer(String(request.url).slice(1), response, await text(request)),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}

/** Starts a program that answers each message with one. */
async function startAnswering(app: App, file: string) {
  const program = app.run(file);
  await program.waitFor((message) => message === 'ready');
  return (message: object = {}) => {
    program.send(message);
    return program.waitFor(() => true);
  };
}

const untilCompleted = (app: App, count: number) =>
  eventually(async () => (await app.queue.getCompletedCount()) === count, { withinMs: 45_000 });

describe('a rate', () => {
  test("starts five jobs of a tenant in a second, and another tenant's beside them", async () => {
    await using app = await start('run.js', './rate.js');
    await app.server.command('SET', 'go', 1);
    await app.add(['warm-up']);
    await app.reach({ completed: 1 });
    const since = performance.now();
    await app.add([...Array(300).fill('a'), ...Array(5).fill('b')]);
    const startsOf = async (tenant: string) => (await app.started()).filter((one) => one === tenant).length;
    await eventually(async () => (await startsOf('b')) === 5 && (await startsOf('a')) > 10, {
      withinMs: 45_000,
    });
    expect(await startsOf('a')).toBeLessThanOrEqual(5 * Math.ceil((performance.now() - since) / 1_000));
  });

  test('that all share starts five jobs in a second, also while earlier ones still run', {
    tags: ['nightly'],
  }, async () => {
    await using app = await start('run.js', './shared-rate.js');
    await app.add(['warm-up']);
    await app.reach({ active: 1 });
    const since = performance.now();
    await app.add(Array.from({ length: 11 }, (_, i) => `tenant${i}`));
    await app.reach({ active: 12, delayed: 0 });
    expect(performance.now() - since).toBeGreaterThan(2_000);
  });
});

describe('a 429', () => {
  test('pauses one tenant in every process, and takes no slot or attempt', async () => {
    const calls: string[] = [];
    using api = await startApi((tenant, response) => {
      calls.push(tenant);
      response.writeHead(tenant === 'a' ? 429 : 200, { 'Retry-After': '600' }).end();
    });
    await using app = await start('run.js', './retry-after.js', api.url, '2');
    await app.add([...Array(20).fill('a'), 'b', 'b']);
    await untilCompleted(app, 2);
    const isPaused = async (count: number) =>
      (await app.queue.getDelayed()).filter(({ delay }) => delay > 500_000 && delay <= 600_000).length ===
      count;
    await eventually(() => isPaused(20), { withinMs: 45_000 });
    await app.worker.kill9();
    app.run('run.js');
    await app.add(['a']);
    await eventually(() => isPaused(21), { withinMs: 45_000 });
    expect(calls.filter((tenant) => tenant === 'a').length).toBeOneOf([1, 2]);
    expect((await app.queue.getDelayed()).map(({ attemptsMade }) => attemptsMade)).toEqual(Array(21).fill(0));
  });

  test('is repeated after Retry-After, and another error fails the job', { tags: ['nightly'] }, async () => {
    const times: number[] = [];
    using api = await startApi((tenant, response) => {
      if (tenant === 'broken') return void response.writeHead(500).end();
      response.writeHead(times.push(Date.now()) === 1 ? 429 : 200, { 'Retry-After': '1' }).end('done');
    });
    await using app = await start('run.js', './retry-after.js', api.url);
    await app.add(['broken', 'a']);
    await untilCompleted(app, 1);
    expect(times).toHaveLength(2);
    expect(Number(times[1]) - Number(times[0])).toBeGreaterThanOrEqual(1_000);
    expect(await app.queue.getJobs(['completed'])).toMatchObject([{ returnvalue: 'done' }]);
    expect(await app.queue.getFailed()).toMatchObject([{ failedReason: 'HTTP 500' }]);
  });
});

describe('strict order', () => {
  test('holds over two workers, although sends fail', async () => {
    const received: Record<string, string[]> = {};
    const refused = new Set<string>();
    using api = await startApi((customer, response, body) => {
      const { text } = JSON.parse(body);
      if (text === '3' && !refused.has(customer)) {
        refused.add(customer);
        response.writeHead(500);
      } else received[customer] = [...(received[customer] ?? []), text];
      response.end();
    });
    await using app = await start('run.js', './in-order.js', api.url);
    app.run('run.js');
    const add = await startAnswering(app, 'produce.js');
    const texts = Array.from({ length: 12 }, (_, i) => String(i));
    const inboxes = Object.fromEntries(Array.from({ length: 10 }, (_, i) => [`customer${i}`, texts]));
    await add(inboxes);
    await untilCompleted(app, 120);
    expect(received).toEqual(inboxes);
    expect(await app.server.command('KEYS', 'inbox:*')).toEqual([]);
  });

  test('sends a message again, with its id, if its worker was killed', { tags: ['nightly'] }, async () => {
    const received: { id: string; text: string }[] = [];
    using api = await startApi((_, response, body) => {
      if (received.push(JSON.parse(body)) > 1) response.end();
    });
    await using app = await start('run.js', './in-order.js', api.url);
    const add = await startAnswering(app, 'produce.js');
    await add({ a: ['first'] });
    await eventually(() => received.length === 1, { withinMs: 45_000 });
    await app.worker.kill9();
    // Instead of waiting for the lease to expire.
    expect(await app.server.command('DEL', 'lock:inbox:a')).toBe(1);
    app.run('run.js');
    await add({ a: ['second'] });
    await untilCompleted(app, 1);
    expect(received).toMatchObject([
      { text: 'first' },
      { text: 'first', id: received[0]?.id },
      { text: 'second' },
    ]);
  });

  test('blocks only the customer of a bad message, and sends a message that has no job', async () => {
    const received: string[] = [];
    using api = await startApi((_, response, body) => {
      const { text } = JSON.parse(body);
      if (text !== 'bad') received.push(text);
      response.writeHead(text === 'bad' ? 500 : 200).end();
    });
    await using app = await start('run.js', './in-order.js', api.url);
    const store = (customer: string, text: string) =>
      app.server.command('RPUSH', `inbox:${customer}`, JSON.stringify({ id: text, text }));
    for (const text of ['bad', 'after the bad one']) {
      await store('a', text);
      await app.queue.add('send', { customer: 'a' }); // on its last attempt
    }
    await store('b', 'without a job');
    await (await startAnswering(app, 'produce.js'))({ b: ['next'] });
    await untilCompleted(app, 1);
    await eventually(async () => (await app.queue.getFailedCount()) === 2, { withinMs: 45_000 });
    expect(received).toEqual(['without a job', 'next']);
    await app.server.command('LPOP', 'inbox:a');
    await app.queue.retryJobs();
    await untilCompleted(app, 3);
    expect(received.slice(2)).toEqual(['after the bad one']);
  });
});

test("a job without a limit passes its tenant's backlog, whose jobs can still be cancelled", async () => {
  await using app = await start('run.js', './unlimited.js');
  await app.add(['a', 'a', 'a']);
  await app.reach({ active: 2, delayed: 1 });
  await app.queue.add('preview', { tenant: 'a' });
  await app.reach({ active: 2, delayed: 1, completed: 1 });
  expect(await app.started()).toEqual(['a', 'a', 'preview of a']);
  const [running] = await app.queue.getActive();
  app.worker.send(String(running?.id));
  await app.reach({ active: 2, failed: 1 });
});

test('the unit tests pass without Redis, and their functions limit a real worker', async () => {
  const args = ['--test', '--test-reporter=tap', 'unit/export-job.test.js'];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: project.path });
  expect(stdout).toContain('# pass 2\n');
  await using app = await start('run-job.js');
  await app.add(['a', 'a', 'a', 'b']);
  await app.reach({ active: 3, delayed: 1 });
  expect((await app.started()).sort()).toEqual(['a', 'a', 'b']);
});

test('the autoscaler follows the jobs that can run, and keeps a worker for parked and due ones', async () => {
  await using app = await start('run.js', './unlimited.js');
  const workersNeeded = await startAnswering(app, 'run-scale.js');
  const later = await app.queue.add('export', { tenant: 'later' }, { delay: 86_400_000 });
  expect(await workersNeeded()).toBe(0);

  await app.add(Array(50).fill('a'));
  await app.reach({ active: 2, delayed: 49 });
  expect(await workersNeeded()).toBe(1);
  await app.add(Array.from({ length: 8 }, (_, i) => `tenant${i}`));
  await app.reach({ active: 10 });
  expect(await workersNeeded()).toBe(2);

  // Only parked jobs are left, as after the last worker has finished its jobs and stopped.
  await app.worker.kill9();
  await app.server.command('DEL', app.queue.toKey('active'));
  expect(await app.queue.getJobCounts()).toMatchObject({ active: 0, waiting: 0, prioritized: 0 });
  expect(await workersNeeded()).toBe(1);

  await app.queue.drain(true);
  expect([await later.getState(), await workersNeeded()]).toEqual(['unknown', 0]);
  await app.queue.add('export', { tenant: 'soon' }, { delay: 1 });
  await eventually(async () => (await workersNeeded()) === 1);
  await app.add(Array(500).fill('a'));
  expect(await workersNeeded()).toBe(20);
});

test('a sandbox runs under the limit, gets the signal, and exits with its worker', {
  tags: ['nightly'],
}, async () => {
  await using app = await start('run-sandbox.js');
  await app.add(['a', 'a', 'a', 'a']);
  await app.reach({ active: 2, delayed: 2 });
  const [running] = await app.queue.getActive();
  app.worker.send(String(running?.id));
  await app.reach({ failed: 1, active: 2, delayed: 1 });
  await app.server.command('SET', 'go', 1);
  await app.reach({ completed: 3 });

  await app.server.command('DEL', 'go');
  await app.add(['a']);
  await app.reach({ active: 1 });
  const clients = () => app.server.command('CLIENT', 'LIST');
  expect(await clients()).toContain('name=sandbox');
  await app.worker.kill9();
  await eventually(async () => !String(await clients()).includes('name=sandbox'));
});

test('locked inside a sandbox fails its job, and names the section with the right form', {
  tags: ['nightly'],
}, async () => {
  await using app = await start('run-refused.js');
  await app.add(['a']);
  await app.reach({ failed: 1 });
  const [, section] =
    /"(.+)" in docs\/stack\/bullmq-recipes\.md/.exec(String((await app.queue.getJob('1'))?.failedReason)) ??
    [];
  expect(textOf(PAGE)).toContain(`\n## ${section}\n`);
  expect(await app.started()).toEqual([]);
});

test("a handler skips a scheduler's late iterations, and runs the later ones", {
  tags: ['nightly'],
}, async () => {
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

test("unpark() promotes the parked jobs, and not the application's own", { tags: ['nightly'] }, async () => {
  await using app = await start('run.js', './unlimited.js');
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
