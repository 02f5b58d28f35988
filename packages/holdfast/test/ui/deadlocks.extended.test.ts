/** `top`, the dashboard's list and its graph suspect the same deadlocks. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import { hasBrowser } from '../../../testkit/src/browser.ts';
import { summaryKey } from '../../src/admin/hold-summaries.ts';
import { holdLong, leaveWaiting, PATIENTLY, scenes } from './support/scene.ts';

const CLI = fileURLToPath(new URL('../../../cli/bin/holdfast.js', import.meta.url));

describe.skipIf(!hasBrowser('suspected deadlocks'))('in a browser', () => {
  const start = scenes();

  test('all tools suspect a cycle behind a long queue, and none that will end by itself', {
    meta: { warnings: ['HOLDFAST_SHARED_KEY'] },
  }, async () => {
    const scene = await start();
    const { redis } = scene;
    /** Two instances that have held `NAME:1` and `NAME:2` for five minutes, and wait for each other's. */
    async function cross(name: string, before?: () => Promise<unknown>): Promise<void> {
      const [one, two] = [scene.process(`${name}-1`), scene.process(`${name}-2`)];
      await holdLong(redis, one, `${name}:1`, 300_000);
      await holdLong(redis, two, `${name}:2`, 300_000);
      await before?.();
      leaveWaiting(one.lock(`${name}:2`).acquire());
      leaveWaiting(two.lock(`${name}:1`).acquire());
    }
    const crowd = scene.process('crowd');
    await cross('stuck', async () => {
      for (let i = 0; i < 120; i++) leaveWaiting(crowd.lock('stuck:1').acquire());
      await expect.poll(async () => (await crowd.inspect('stuck:1')).queueLength, PATIENTLY).toBe(120);
    });
    // One holder has missed a renewal, so its lease will expire.
    await cross('dead', () => redis.pexpire('lock:dead:1', 300_000));
    // One of the two waits for the end of a pause.
    const [one, two] = [scene.process('paused-1'), scene.process('paused-2')];
    const { fencingToken, holderId } = await one.semaphore('paused:1', { limit: 1 }).acquire();
    await redis.zadd('lock:paused:1', 300e6 - fencingToken, `=${holderId.split(':')[0]}`);
    await holdLong(redis, two, 'paused:2', 300_000);
    await one.semaphore('paused:1').setLimit(0);
    leaveWaiting(one.lock('paused:2').acquire());
    leaveWaiting(two.semaphore('paused:1', { limit: 1 }).acquire());
    // These holds usually take 17 minutes.
    await cross('slow', async () => {
      const { holder } = await crowd.inspect('slow:1');
      const groups = [{ template: 'slow:*', kind: 'lock', holds: [2 ** 20, 2 ** 20, 81, 1] }];
      await redis.set(summaryKey(holder?.clientId ?? '', 'lock:'), JSON.stringify({ format: 1, groups }));
    });

    const tab = await scene.open();
    await tab.locator('[data-name="slow:1"]', { hasText: '1 waiting' }).waitFor();
    const suspects = tab.locator('.row', { hasText: 'suspected deadlock' }).locator('.name');
    await expect.poll(() => suspects.allTextContents(), PATIENTLY).toEqual(['stuck:1', 'stuck:2']);
    await tab.keyboard.press('g');
    await expect.poll(() => tab.locator('.waits .cycle').count(), PATIENTLY).toBe(4);
    for (const prefix of [['--prefix', 'lock'], []]) {
      const args = [CLI, 'top', '--json', '--url', scene.url, ...prefix];
      const { waits } = JSON.parse((await promisify(execFile)(process.execPath, args)).stdout);
      expect(waits.filter((line: string) => line.endsWith('DEADLOCK?'))).toEqual([
        expect.stringMatching(/\(stuck-2\) → \S*stuck:1 .*\(stuck-1\)\) → \S*stuck:2 .*\(stuck-2\)\) /),
        expect.stringMatching(/\(stuck-1\) → \S*stuck:2 .*\(stuck-2\)\) → \S*stuck:1 .*\(stuck-1\)\) /),
      ]);
    }
  });
});
