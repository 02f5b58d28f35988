/** The timeline and the tile of missed renewals show what was observed, and nothing else. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Page } from 'playwright-core';
import { describe, expect, test } from 'vitest';
import { hasBrowser } from '../../../testkit/src/browser.ts';
import { holdAndDie, holdLong, PATIENTLY, scenes } from './support/scene.ts';

const statesOf = (tab: Page) => tab.locator('tbody td:last-child').allTextContents();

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

/** Leaves the page for long enough that the dashboard stops polling. */
async function whileAway(tab: Page, change: () => Promise<unknown>): Promise<void> {
  const url = tab.url();
  await tab.goto('about:blank');
  await sleep(2_500);
  await change();
  await tab.goto(url);
}

describe.skipIf(!hasBrowser('the timeline'))('in a browser', () => {
  const start = scenes();

  test('the timeline has a gap where no tab was open, which only the same lease bridges', async () => {
    const scene = await start();
    const app = scene.process('app');
    const lease = await app.lock('job').acquire();
    await app.lock('leader').acquire();
    await app.semaphore('seats', { limit: 2 }).acquire();
    const tab = await scene.open({ hash: '#/lock/job' });
    await expect.poll(() => bandOf(tab), PATIENTLY).toEqual(['unseen', 'held']);
    await sleep(1_200);
    await whileAway(tab, () => lease.release());
    await expect.poll(() => bandOf(tab), PATIENTLY).toEqual(['unseen', 'held', 'unseen', 'free']);
    expect(await statesOf(tab)).toEqual(['end not observed']);
    await tab.locator('[data-name=leader]').click();
    await expect.poll(() => statesOf(tab), PATIENTLY).toEqual(['holding']);
    expect(await bandOf(tab)).toEqual(['unseen', 'held']);
    await tab.locator('[data-name=seats]').click();
    await expect.poll(() => statesOf(tab), PATIENTLY).toEqual(['holding', 'end not observed']);
  });

  test('the timeline has a gap for an outage of Redis', async () => {
    const scene = await start();
    const tab = await scene.open({ hash: '#/lock/job' });
    await expect.poll(() => bandOf(tab), PATIENTLY).toEqual(['unseen', 'free']);
    await scene.process('app').lock('job').acquire();
    await expect.poll(() => bandOf(tab), PATIENTLY).toEqual(['unseen', 'free', 'held']);
    await sleep(1_200);
    scene.server.stop();
    const deleted = scene.redis.del('lock:job');
    await tab
      .locator('[data-state=down]')
      .waitFor()
      .finally(() => scene.server.cont());
    await deleted;
    await expect.poll(() => bandOf(tab), PATIENTLY).toEqual(['unseen', 'free', 'held', 'unseen', 'free']);
  });

  test('the timeline does not draw a reservation as a hold', async () => {
    const scene = await start();
    const lease = await scene.process('app').lock('job', { minHoldMs: 300_000 }).acquire();
    const tab = await scene.open({ hash: '#/lock/job' });
    await expect.poll(() => statesOf(tab), PATIENTLY).toEqual(['holding']);
    await lease.release();
    await expect.poll(() => statesOf(tab), PATIENTLY).toEqual(['reserved', 'ended']);
    await tab.getByText('has no Release button').waitFor();
  });

  test('no two ticks have the same label', async () => {
    const scene = await start();
    await holdLong(scene.redis, scene.process('app'), 'job', 200_000);
    const tab = await scene.open({ hash: '#/lock/job' });
    await expect.poll(() => statesOf(tab), PATIENTLY).toEqual(['holding']);
    expect(await tab.locator('.timeline text').allTextContents()).toEqual([
      '3 min ago',
      '2 min ago',
      '1 min ago',
      'now',
    ]);
  });

  test("a busy semaphore's timeline keeps its expiries and forced releases", async () => {
    const scene = await start();
    const seatsOf = (label: string) => scene.process(label).semaphore('seats', { limit: 10 });
    await seatsOf('stuck').acquire();
    const busy = seatsOf('busy');
    const tab = await scene.open({ hash: '#/lock/seats' });
    await tab.locator('.holder', { hasText: 'stuck' }).getByRole('button').click();
    await tab.getByRole('button', { name: 'Force release' }).click();
    await tab.getByRole('button', { name: 'Close' }).click();
    await busy.acquire();
    for (const label of ['killed-1', 'killed-2'])
      await holdAndDie(scene, label, (one) => one.semaphore('seats', { limit: 10 }).acquire());
    const expiries = tab.locator('.expiry');
    await expect
      .poll(async () => {
        await busy.use(() => sleep(700));
        return await expiries.count();
      }, PATIENTLY)
      .toBe(2);
    expect(
      (await expiries.allTextContents()).map((text) => /1 lease of (\S+)/.exec(text)?.[1]).sort(),
    ).toEqual(['killed-1', 'killed-2']);
    expect(await tab.locator('.timeline .expired').count()).toBe(2);
    expect(await tab.locator('.timeline .forced').count()).toBe(1);
  });

  test('killed holders cool down, and their tile is red only while their locks are taken', async () => {
    const scene = await start();
    const tab = await scene.open({ hash: '#/lock/job:0?filter=silent' });
    await tab.locator('[data-state=live]').waitFor();
    const names = Array.from({ length: 130 }, (_, i) => `job:${i}`);
    await holdAndDie(scene, 'killed', (one) => Promise.all(names.map((name) => one.lock(name).acquire())));
    const tile = tab.locator('.of-silent');
    const tileState = async () => [await tile.textContent(), await tile.getAttribute('data-any')];
    await expect.poll(tileState, PATIENTLY).toEqual(['130missed renewal', 'true']);
    await Promise.all([
      tab.locator('.state', { hasText: 'Cooling down' }).waitFor(),
      tab.locator('.row', { hasText: 'cooling down' }).first().waitFor(),
    ]);
    await expect.poll(tileState, PATIENTLY).toEqual(['0missed renewal130 expired earlier', 'false']);
    expect(await tab.locator('.bar .dim').textContent()).toContain('only the last 100 expired locks');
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
