/** No view of the dashboard, nor `ls` or `show`, takes the waiters of a killed process for living ones. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import { hasBrowser } from '../../../testkit/src/browser.ts';
import { startDoomed } from './support/doomed.ts';
import { leaveWaiting, PATIENTLY, type Scene, scenes } from './support/scene.ts';

const CLI = fileURLToPath(new URL('../../../cli/bin/holdfast.js', import.meta.url));

async function cli({ url }: Scene, ...args: string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, [CLI, ...args, '--prefix', 'lock', '--url', url]))
    .stdout;
}

/** Queues the waiters of a killed process, as if 20 s ago, and then living ones. Returns the dead one's id. */
async function queueBehindDead(scene: Scene, dead: number, living: number): Promise<string> {
  const holder = scene.process('holder');
  await holder.lock('job').acquire();
  const length = async () => (await holder.inspect('job')).queueLength;
  await using doomed = startDoomed(
    `new Redis('${scene.url}')`,
    `for (let i = 0; i < ${dead}; i++) holdfast.lock('job').acquire();`,
  );
  await expect.poll(length, PATIENTLY).toBe(dead);
  const clientId = (await holder.inspect('job')).queue[0]?.waiter.clientId ?? '';
  await doomed.kill();
  const queue = 'lock:holdfast:{lock:job}:queue:';
  for (const entry of await scene.redis.zrange(queue, '0', '-1'))
    await scene.redis.zincrby(queue, -20e6, entry);
  const app = scene.process('living');
  for (let i = 0; i < living; i++) leaveWaiting(app.lock('job').acquire());
  return clientId;
}

describe.skipIf(!hasBrowser('dead waiters'))('in a browser', () => {
  const start = scenes();

  test('dead waiters are left out everywhere', async () => {
    const scene = await start();
    await queueBehindDead(scene, 130, 120);
    const tab = await scene.open();
    await tab.locator('.row', { hasText: /\D?120 waiting/ }).click();
    await tab.getByText('Queue: 120 waiters').waitFor();
    await tab.getByRole('button', { name: 'Last' }).click();
    await tab.getByText('101–120 of 120').waitFor();
    expect(await tab.locator('.waiters li', { hasText: 'living' }).count()).toBe(20);
    await tab.getByRole('searchbox').fill('doomed');
    await tab.locator('.bar .dim', { hasText: /^0 locks$/ }).waitFor();
    await tab.getByRole('button', { name: 'wait-for graph' }).click();
    await tab.locator('.waits .name', { hasText: '120 waiting' }).waitFor();
    expect(await tab.locator('.waits').textContent()).not.toContain('doomed');
    expect(await cli(scene, 'ls')).toMatch(/ 120 +\d{16}/);
    expect(await cli(scene, 'show', 'job')).toMatch(/Waiting: +120\n[\s\S]*\n1 +\S*.*living/);
  });

  test('waiters that may be dead are marked everywhere', async () => {
    const scene = await start();
    const clientId = await queueBehindDead(scene, 2, 1);
    // The process info of a version that writes no beacon.
    await scene.redis.set(`lock:holdfast:process:${clientId}`, '{"label":"old"}');
    await scene.redis.del(`lock:holdfast:process:${clientId}:waiting`);
    const tab = await scene.open();
    await tab.locator('.row', { hasText: '≤3 waiting' }).click();
    await tab.getByText('Queue: up to 3 waiters').waitFor();
    expect(await tab.locator('.waiters li', { hasText: 'unconfirmed' }).count()).toBe(2);
    expect(await cli(scene, 'ls')).toContain(' <=3 ');
    expect(await cli(scene, 'show', 'job')).toMatch(/Waiting: +3, of which 2 unconfirmed[\s\S]*UNCONFIRMED/);
  });
});
