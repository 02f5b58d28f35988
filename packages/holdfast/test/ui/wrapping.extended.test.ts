/** The dashboard cuts nothing off, judged by the geometry of what a real browser has drawn. */
import type { Page } from 'playwright-core';
import { describe, expect, test } from 'vitest';
import { hasBrowser } from '../../../testkit/src/browser.ts';
import { DESKTOP, leaveWaiting, namesIn, PATIENTLY, PHONE, scenes } from './support/scene.ts';

const NAMES = [
  'tenant:acme-corporation:billing:invoice:2027-01:export-pdf',
  'tenant:acme-corporation:payroll:invoice:2027-01:export-pdf',
  '請求書の月次エクスポート処理:株式会社サンプル商事:東京本社:一月',
  '請求書の月次エクスポート処理:株式会社サンプル商事:東京本社:二月',
  'organisation:subscription:renewal:0198c2a4-7b1e-7c3d-9f10-5a6b7c8d9e01',
  'W'.repeat(120),
];

/** The texts that reach beyond the nearest element that matches `frame`, or that their own element clips. */
function cutOff(tab: Page, texts: string, frame: string): Promise<string[]> {
  return tab.locator(texts).evaluateAll(
    (all, selector) =>
      all.flatMap((one) => {
        const [inner, outer] = [one, one.closest(selector)].map((element) =>
          (element.querySelector(':scope > rect') ?? element).getBoundingClientRect(),
        );
        const isInside = inner.right <= outer.right + 1 && inner.bottom <= outer.bottom + 1;
        const isClipped = one.tagName !== 'text' && one.scrollWidth > one.clientWidth + 1;
        return isInside && !isClipped ? [] : [one.textContent];
      }),
    frame,
  );
}

describe.skipIf(!hasBrowser('long names'))('in a browser', () => {
  const start = scenes();

  test.each([PHONE, 1_000, DESKTOP])('shows whole names, holders and counts at %i px', async (width) => {
    const scene = await start();
    const app = scene.process('billing-worker-7d9f8b6c5-x2x4q-in-the-second-region');
    await app.semaphore('seats', { limit: 20_000 }).acquire(20_000);
    for (const name of NAMES) {
      await app.lock(name).acquire();
      leaveWaiting(app.lock(name).acquire());
    }
    const tab = await scene.open({ width, hash: width > PHONE ? '#/lock/seats' : '' });
    await expect.poll(() => namesIn(tab), PATIENTLY).toEqual([...NAMES.toSorted(), 'seats']);
    await tab.locator('.row .kind', { hasText: '20,000 of 20,000' }).waitFor();
    expect(await cutOff(tab, '.row span', '.row')).toEqual([]);
    await tab.keyboard.press('g');
    const drawn = () => tab.locator('.waits .name .first').allTextContents();
    await expect.poll(drawn, PATIENTLY).toEqual(NAMES.toSorted());
    expect(await cutOff(tab, '.waits text', 'g')).toEqual([]);
  });

  test('reaches every row of a long list whose rows differ in height', async () => {
    const scene = await start();
    const names = Array.from({ length: 400 }, (_, i) => `${1_000 + i}:${'long:'.repeat((i * 7) % 30)}`);
    await scene.process('app').all(names).acquire();
    const tab = await scene.open({ width: PHONE });
    await tab.getByText('400 locks', { exact: true }).waitFor();
    const list = tab.locator('.list');
    const selected = tab.locator('[aria-selected=true]');
    await list.press('End');
    expect(await selected.getAttribute('data-name')).toBe(names.at(-1));
    expect(await cutOff(tab, '[aria-selected=true]', '.list')).toEqual([]);
    // Rows are measured on the way up, which must not make the list skip any.
    const seen = await list.evaluate(async (element) => {
      const found = new Set<string>();
      for (let isAtTop = false; !isAtTop; element.scrollTop -= element.clientHeight) {
        await new Promise((resolve) => element.ownerDocument.defaultView.requestAnimationFrame(resolve));
        const frame = element.getBoundingClientRect();
        for (const row of element.querySelectorAll('.row')) {
          const { top, bottom } = row.getBoundingClientRect();
          if (bottom > frame.top && top < frame.bottom) found.add(row.dataset.name);
        }
        isAtTop = element.scrollTop === 0;
      }
      return [...found];
    });
    expect(seen.sort()).toEqual(names);
    expect(await tab.locator('.row').count()).toBeLessThan(40);
  });

  test("the timeline's labels do not overlap on a phone", async () => {
    const tab = await (await start()).open({ width: 320, hash: '#/lock/job' });
    const labels = tab.locator('.timeline text');
    await labels.first().waitFor();
    const boxes = await labels.evaluateAll((all) => all.map((one) => one.getBoundingClientRect().toJSON()));
    for (const [i, { left }] of boxes.slice(1).entries()) expect(left - boxes[i].right).toBeGreaterThan(20);
  });
});
