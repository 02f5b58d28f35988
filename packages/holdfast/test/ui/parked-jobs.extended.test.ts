/** The CLI and the dashboard name the queue of the parked jobs that they cannot count, and only where there are some. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import { hasBrowser } from '../../../testkit/src/browser.ts';
import type { RedisProcess } from '../../../testkit/src/index.ts';
import { App, startApp } from '../integrations/bullmq/app.ts';
import { PATIENTLY, PHONE, scenes } from './support/scene.ts';
import { watch } from './support/viewer.ts';

const CLI = fileURLToPath(new URL('../../../cli/bin/holdfast.js', import.meta.url));
const NOTE = 'Jobs of the BullMQ queue "work" may be parked';

async function cli({ url }: RedisProcess, line: string): Promise<string> {
  const { stdout, stderr } = await promisify(execFile)(process.execPath, [
    CLI,
    ...line.split(' '),
    '--url',
    url,
  ]);
  return stdout + stderr;
}

/** All jobs wait for the total, and none of those of `tenant:7` is among its waiters. */
async function parkBehindTotal(app: App) {
  const lease = await app.outside.semaphore('total', { limit: 2 }).acquire(2);
  await app.outside.lock('report').acquire();
  const { stop } = await app.startWorker({ concurrency: 1 });
  for (const [i, name] of ['tenant:1', 'tenant:2'].entries()) {
    await app.park(1, { name, limit: 1, total: 2 });
    await app.waiters(i + 1, 'total', 'semaphore');
  }
  await app.park(9, { name: 'tenant:7', limit: 1, total: 2 });
  await expect.poll(() => cli(app.server, 'show lock:tenant:7'), PATIENTLY).toContain(NOTE);
  return { lease, stop };
}

test('the commands name the queue for the names that have parked jobs, and for no others', async () => {
  await using app = await startApp();
  const run = (line: string) => cli(app.server, `${line} --prefix lock`);
  await parkBehindTotal(app);
  const idle = await run('show tenant:7');
  expect(idle).toMatch(/Waiting: +0 callers\n +Jobs of the BullMQ queue "work"/);
  expect(idle).not.toContain('no lock named');
  for (const line of ['ls', 'ls tenant:7', 'ls ten*', 'top --once', 'limit total 2'])
    expect(await run(line), line).toContain(NOTE);
  for (const line of ['show tenant:8', 'show report', 'ls report', 'ls tenant:70', 'top rep* --once'])
    expect(await run(line), line).not.toMatch(/parked/i);
  expect(await cli(app.server, 'ls --prefix shop')).not.toMatch(/parked/i);

  const list = await run('ls');
  expect(list).toMatch(/^total .* 2 PARKED\? /m);
  expect(list).not.toMatch(/^report .*PARKED/m);
  expect(JSON.parse(await run('show tenant:7 --json'))).toMatchObject({ queueLength: 0, parkedIn: ['work'] });
  expect(JSON.parse(await run('top --json'))).toMatchObject({ parkedIn: ['work'] });
  expect(await run('release total --force')).toContain(NOTE);
});

test("without SCAN, show reads the records of a name's holders and waiters", async () => {
  await using app = await startApp();
  await parkBehindTotal(app);
  await app.server.command('ACL', 'SETUSER', 'default', '-scan');
  for (const line of ['show total --prefix lock', 'show lock:total'])
    expect(await cli(app.server, line)).toContain(NOTE);
});

test("after a deployment, the dashboard judges the new workers' jobs by the hold times of the old ones", async () => {
  await using app = await startApp();
  const { lease, stop } = await parkBehindTotal(app);
  await stop();
  const [record = ''] = (await app.server.command('KEYS', '*:parked')) as string[];
  // One hold of 33 s, as its sum, the longest, and a step with its count.
  const groups = [{ template: 'total', kind: 'semaphore', holds: [2 ** 15, 2 ** 15, 61, 1] }];
  await app.server.command('SET', record.replace(/parked$/, 'holds'), JSON.stringify({ format: 1, groups }));
  await app.startWorker();
  await app.waiters(2, 'total', 'semaphore');
  const member = `=${lease.holderId.split(':')[0]}`;
  await app.server.command('ZADD', 'lock:total', 'XX', 20e6 - lease.fencingToken, member);
  const redis = new Redis(app.server.url);
  onTestFinished(() => redis.disconnect());
  await using viewer = await watch(redis, { prefix: 'lock' });
  await viewer.nextPoll();
  expect(viewer.rows.get('total')).toMatchObject({ waiting: 2, fencingToken: lease.fencingToken - 20e6 });
  expect(viewer.rows.get('total')).not.toHaveProperty('longHold');
});

describe.skipIf(!hasBrowser('parked jobs'))('in a browser', () => {
  const start = scenes();

  test('the list, the graph and the pages of the names name the queue, also without a worker', async () => {
    const scene = await start();
    const app = new App(scene.server);
    onTestFinished(() => app[Symbol.asyncDispose]());
    const tab = await scene.open();
    await tab.locator('[data-state=live]').waitFor();
    const note = tab.locator('nav .parked');
    expect(await note.isVisible()).toBe(false);
    const { stop } = await parkBehindTotal(app);
    await note.getByText(NOTE).waitFor();
    await tab.locator('[data-name=total]', { hasText: '2 waitingparked jobs?' }).waitFor();
    expect(await tab.locator('[data-name=report] .waiting').textContent()).toBe('');

    await stop();
    const phone = await scene.open({ width: PHONE, hash: '#/lock/tenant:7' });
    await phone.getByText('No caller waits, but jobs may be parked').waitFor();
    expect(await phone.getByText(NOTE).filter({ visible: true }).count()).toBe(1);
    await phone.goto(phone.url().replace(/#.*/, '#/lock/tenant:8'));
    await phone.getByText('No caller waits', { exact: true }).waitFor();
    expect(await phone.getByText(NOTE).filter({ visible: true }).count()).toBe(0);
    await phone.keyboard.press('g');
    await phone.locator('.waits').getByText('No caller waits.').waitFor();
    await phone.locator('nav').getByText(NOTE).waitFor();
    expect(await phone.locator('.of-waiting b').textContent()).toBe('?');
  });
});
