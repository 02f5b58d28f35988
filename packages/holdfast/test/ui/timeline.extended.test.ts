/** The timeline shows what was observed, and nothing else. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Page } from 'playwright-core';
import { describe, expect, test } from 'vitest';
import { hasBrowser } from '../../../testkit/src/browser.ts';
import { appendAuditLog } from '../../src/admin/audit-log.ts';
import { recogniseClient } from '../../src/clients/recognise.ts';
import { leaveWaiting, PATIENTLY, scenes } from './support/scene.ts';

/** What the timeline's band shows from left to right, ignoring slivers. */
function bandOf(tab: Page): Promise<string[]> {
  return tab.locator('.timeline').evaluate((chart) => {
    const rects = [...chart.querySelectorAll('rect[height="26"]')].map((rect) => ({
      kind: rect.getAttribute('class').replace(/tone-\d/, 'held'),
      ...rect.getBoundingClientRect().toJSON(),
    }));
    const { left, width } = chart.getBoundingClientRect();
    const pixels = Array.from(
      { length: width - 2 },
      (_, x) => rects.findLast((rect) => rect.left <= left + x + 1 && left + x + 1 <= rect.right)?.kind,
    );
    const wide = pixels.filter((kind, x) => kind === pixels[x + 3]);
    return wide.filter((kind, x) => kind !== wide[x - 1]);
  });
}

/** A poll that a busy machine has delayed leaves a gap too, so these are left out. */
async function seenIn(tab: Page): Promise<string[]> {
  const seen = (await bandOf(tab)).filter((kind) => kind !== 'unseen');
  return seen.filter((kind, i) => kind !== seen[i - 1]);
}

/** Leaves the page for long enough that the dashboard stops polling. */
async function whileAway(tab: Page): Promise<void> {
  const url = tab.url();
  await tab.goto('about:blank');
  await sleep(4_000);
  await tab.goto(url);
}

describe.skipIf(!hasBrowser('the timeline'))('in a browser', () => {
  const start = scenes();

  test.each(['no tab was open', 'Redis was frozen'])('a hold has a gap where %s', async (cause) => {
    const scene = await start();
    await scene.process('app').lock('job').acquire();
    const tab = await scene.open({ hash: '#/lock/job' });
    await expect.poll(() => seenIn(tab), PATIENTLY).toEqual(['held']);
    if (cause === 'no tab was open') await whileAway(tab);
    else {
      scene.server.stop();
      await tab
        .locator('[data-state=down]')
        .waitFor()
        .finally(() => scene.server.cont());
    }
    await expect.poll(async () => (await bandOf(tab)).join(), PATIENTLY).toContain('held,unseen,held');
  });

  test('a queue, a missed renewal and a reservation are drawn only where they were seen', async () => {
    const scene = await start();
    const { holderId, fencingToken } = await scene.process('app').lock('job').acquire();
    const value = holderId.replace(/\d+$/, `${fencingToken - 400e6}`);
    const tab = await scene.open({ hash: '#/lock/job' });
    const shows = (...kinds: string[]) => expect.poll(() => seenIn(tab), PATIENTLY).toEqual(kinds);
    await shows('held');
    await scene.redis.set('lock:job', value, 'PX', 300_000);
    await shows('held', 'missed');
    await scene.redis.pexpire('lock:job', 600_000);
    leaveWaiting(
      scene
        .process('next')
        .lock('job', { minHoldMs: 300_000 })
        .use(() => {}),
    );
    await shows('held', 'missed', 'held');
    await tab.locator('.timeline .queue').first().waitFor();
    const [missed = 0, queue = 0] = await tab
      .locator('.timeline')
      .evaluate((chart) => ['.missed', '.queue'].map((one) => chart.querySelector(one).getBBox().x));
    expect(queue).toBeGreaterThanOrEqual(missed);
    await scene
      .process('operator')
      .lock('job')
      .forceRelease(fencingToken - 400e6);
    await shows('held', 'missed', 'held', 'cooling');
    await tab.getByText('has no Release button').waitFor();
  });

  test('forced releases name the label, and say if older ones are missing', async () => {
    const scene = await start();
    await scene.process('stuck').semaphore('seats', { limit: 10 }).acquire();
    const tab = await scene.open({ hash: '#/lock/seats' });
    await tab.getByRole('button', { name: 'Release…' }).click();
    await tab.getByRole('button', { name: 'Force release' }).click();
    await tab.getByRole('button', { name: 'Close' }).click();
    await tab.locator('.trace', { hasText: `/${process.pid} (stuck), by` }).waitFor();
    expect(await tab.locator('.timeline .forced').count()).toBe(1);
    const client = recogniseClient(scene.redis);
    const log = (name: string, length: number) => {
      const entry = { outcome: 'released', holder: name, token: '', by: 'a test' };
      const location = { name, prefix: 'lock:', clientPrefix: '' };
      return Promise.all(Array.from({ length }, () => appendAuditLog(client, location, entry)));
    };
    await log('other', 500);
    await log('seats', 1);
    await expect.poll(() => tab.locator('.trace').count(), PATIENTLY).toBe(2);
    await log('seats', 9);
    await tab.getByText('Only the last 10 are shown.').waitFor();
    await log('other', 1_200);
    await tab.getByText('Older forced releases may be gone').waitFor();
  });

  test('the tiles say that they are capped', async () => {
    const scene = await start();
    await scene.process('app').all(['a', 'b', 'c']).acquire();
    const tab = await scene.open({ maxLocks: 2 });
    await expect
      .poll(() => tab.locator('.tile b').allTextContents(), PATIENTLY)
      .toEqual(['2+', '?', '?', '⇢']);
  });
});
