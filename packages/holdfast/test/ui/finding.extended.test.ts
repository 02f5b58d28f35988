/** Getting to a lock on the dashboard: the token, URLs, the search and the keyboard. */
import type { Page } from 'playwright-core';
import { describe, expect, test } from 'vitest';
import { hasBrowser } from '../../../testkit/src/browser.ts';
import { DESKTOP, leaveWaiting, namesIn, PATIENTLY, PHONE, scenes } from './support/scene.ts';

const TOKEN = 'a+token/of%twenty=signs';

const headingOf = (tab: Page) => tab.locator('.lock h2').textContent();

async function search(tab: Page, text: string, ...keys: string[]): Promise<void> {
  await tab.getByRole('searchbox').fill(text);
  for (const key of keys) await tab.keyboard.press(key);
}

describe.skipIf(!hasBrowser('finding a lock'))('in a browser', () => {
  const start = scenes();

  test.each([TOKEN, `http://example.test/#token=${encodeURIComponent(TOKEN)}`])(
    "a lock's URL asks for the token, and leads to the lock after %s is pasted",
    async (pasted) => {
      const scene = await start();
      await scene.process('billing').lock('invoice:42').acquire();
      const tab = await scene.open({ hash: '#/lock/invoice%3A42', token: TOKEN, tokenFor: undefined });
      const input = tab.getByLabel('Paste the token');
      await input.waitFor();
      expect(await tab.getByRole('alert').count()).toBe(0);
      await input.fill('違う');
      await Promise.all([tab.waitForEvent('load'), input.press('Enter')]);
      await tab.getByRole('alert').getByText('is wrong').waitFor();
      expect(await tab.locator('body').textContent()).not.toMatch(/prefix|billing|127\.0/);
      await input.fill(pasted);
      await input.press('Enter');
      await tab.locator('.holder', { hasText: 'billing' }).waitFor();
      await tab.locator('.server', { hasText: new URL(scene.url).host }).waitFor();
    },
  );

  test('opens URLs that were typed by hand', async () => {
    const tab = await (await start()).open({ hash: '#/lock/50% off' });
    expect(await headingOf(tab)).toBe('50% off');
    for (const [typed, name] of Object.entries({ '%E0%A4': '%E0%A4', 'why?': 'why?', 'é%': 'é%' })) {
      await tab.goto(tab.url().replace(/#.*/, `#/lock/${typed}`));
      await expect.poll(() => headingOf(tab)).toBe(name);
    }
  });

  test('Shift+Enter opens exactly the typed name, and so does Enter if it is held, unless the arrows have chosen a row since', async () => {
    const scene = await start();
    const shop = scene.process('shop');
    for (const name of ['order:45', 'order:456']) await shop.lock(name).acquire();
    leaveWaiting(shop.lock('order:456').acquire());
    const tab = await scene.open();
    await tab.locator('.row', { hasText: '1 waiting' }).click();
    for (const name of ['order:45', 'order:4', 'ORDER:45', 'a?q=b#c']) {
      await search(tab, name, name === 'order:45' ? 'Enter' : 'Shift+Enter');
      expect(await headingOf(tab)).toBe(name);
      await tab.locator('.state', { hasText: name === 'order:45' ? 'Held' : 'Free' }).waitFor();
    }
    await search(tab, 'order:45', 'ArrowDown', 'ArrowDown', 'Enter');
    expect(await headingOf(tab)).toBe('order:456');
    await tab.reload();
    await tab.locator('.row').first().waitFor();
    await tab.getByRole('searchbox').press('Enter');
    expect(await headingOf(tab)).toBe('order:45');
    await search(tab, 'order:45 ', 'Shift+Enter');
    expect(await headingOf(tab)).toBe('order:45␣');
    await tab.locator('.lock').getByRole('button', { name: 'order:45' }).click();
    expect(await headingOf(tab)).toBe('order:45');
  });

  test('Enter opens what the search has found, and a free name stays reachable', async () => {
    const scene = await start();
    await scene.process('pod-7').lock('invoice').acquire();
    leaveWaiting(scene.process('pod-8').lock('invoice').acquire());
    const tab = await scene.open();
    // Only the search knows a waiter's label, so Enter comes before its result.
    const expected = { 'pod-8': 'invoice', 'pod-7': 'invoice' };
    await tab.getByText('1 waiting').waitFor();
    for (const [typed, name] of Object.entries(expected)) {
      await search(tab, typed, 'Enter');
      await expect.poll(() => headingOf(tab), PATIENTLY).toBe(name);
    }
    await tab.getByRole('button', { name: 'Look up the exact name “pod-7”' }).click();
    await tab.locator('.state', { hasText: 'Free' }).waitFor();
  });

  test('Enter opens an exact label or a sole match, whatever the filter, and never guesses', async () => {
    const scene = await start();
    for (const label of ['worker-1', 'worker-10', 'twice'])
      await scene.process(label).lock(`of ${label.length}`).acquire();
    await scene.process('twice').lock('other').acquire();
    leaveWaiting(scene.process('next').lock('of 9').acquire());
    const tab = await scene.open({ hash: '#/?q=worker-1&filter=waiting' });
    await expect.poll(() => namesIn(tab), PATIENTLY).toEqual(['of 8', 'of 9']);
    await tab.locator('.bar .dim', { hasText: /^2 locks$/ }).waitFor();
    for (const ambiguous of ['worker', 'twice', 'nobody']) {
      await search(tab, ambiguous, 'Enter');
      expect(await tab.locator('.lock').count(), ambiguous).toBe(0);
    }
    for (const [typed, name] of Object.entries({ 'worker-1': 'of 8', 'er-10': 'of 9', oth: 'other' })) {
      await search(tab, typed, 'Enter');
      expect(await headingOf(tab)).toBe(name);
    }
  });

  test('the search finds every holder and waiter, and ignores accents', async () => {
    const scene = await start();
    const first = scene.process('first');
    const seats = first.semaphore('seats', { limit: 1_101 });
    await Promise.all(Array.from({ length: 1_100 }, () => seats.acquire()));
    await scene.process('Zürich').semaphore('seats', { limit: 1_101 }).acquire();
    await first.readWrite('café').read.acquire();
    await scene.process('Łódź').readWrite('café').read.acquire();
    await scene
      .process('gone')
      .readWrite('café', { minHoldMs: 300_000 })
      .read.use(() => {});
    await first.lock('plain').acquire();
    for (let i = 0; i < 120; i++) leaveWaiting(first.lock('plain').acquire());
    await expect.poll(async () => (await first.inspect('plain')).queueLength, PATIENTLY).toBe(120);
    leaveWaiting(scene.process('latecomer').lock('plain').acquire());
    const tab = await scene.open();
    const expected = {
      zurich: ['seats'],
      LODZ: ['café'],
      'cafe\u0301': ['café'],
      [`latecomer ${process.pid}`]: ['plain'],
      gone: [],
      'seats zurich': ['seats'],
      'plain zurich': [],
    };
    for (const [text, names] of Object.entries(expected)) {
      await search(tab, text);
      await expect.poll(() => namesIn(tab), { ...PATIENTLY, message: text }).toEqual(names);
    }
    await search(tab, 'latecomer');
    await tab.getByText('awaited by latecomer').waitFor();
    leaveWaiting(scene.process('latecomer too').readWrite('café').write.acquire());
    await tab.getByText('awaited by latecomer too').waitFor();
  });

  test.each([
    [DESKTOP, '#/waits'],
    [PHONE, '#/waits'],
    [PHONE, '#/lock/other'],
  ])(
    'at %i px, searching or filtering in %s brings up the list, and survives a reload',
    async (width, hash) => {
      const scene = await start();
      const app = scene.process('app');
      for (const name of ['busy a', 'busy b', 'idle a']) await app.lock(name).acquire();
      for (const name of ['busy a', 'busy b']) leaveWaiting(app.lock(name).acquire());
      const tab = await scene.open({ width, hash });
      await tab.getByRole('button', { name: 'contended' }).click();
      await expect.poll(() => namesIn(tab), PATIENTLY).toEqual(['busy a', 'busy b']);
      await tab.goBack();
      await tab.locator('.list').waitFor({ state: 'hidden' });
      await tab.getByRole('searchbox').pressSequentially('idle');
      await tab.locator('.row', { hasText: 'idle a' }).waitFor();
      await tab.reload();
      await expect.poll(() => namesIn(tab), PATIENTLY).toEqual(['idle a']);
      expect(await tab.getByRole('searchbox').inputValue()).toBe('idle');
    },
  );

  test.each(['#/lock/seats', '#/waits'])('the keys scroll %s', async (hash) => {
    const scene = await start();
    const app = scene.process('app');
    const seats = app.semaphore('seats', { limit: 5 });
    for (let i = 0; i < 55; i++) leaveWaiting(seats.acquire());
    for (let i = 0; i < 30; i++) {
      await app.lock(`job:${i}`).acquire();
      leaveWaiting(app.lock(`job:${i}`).acquire());
    }
    const tab = await scene.open({ hash });
    await tab.locator('.waiters li, .waits .name').nth(29).waitFor();
    const view = tab.locator('.side > section');
    const top = () => view.evaluate((one) => one.scrollTop);
    for (const [key, least] of Object.entries({ ArrowDown: 1, PageDown: 300, End: 1_200 })) {
      // The keys reach the view from anywhere outside the list.
      await tab.getByRole('button', { name: 'contended' }).focus();
      // Chromium may drop a key that comes while it is still scrolling for the last one.
      const scroll = await view.evaluateHandle((one) => ({
        ended: new Promise((resolve) => one.addEventListener('scrollend', resolve, { once: true })),
      }));
      await tab.keyboard.press(key);
      await scroll.evaluate(({ ended }) => ended.then(() => {}));
      expect(await top()).toBeGreaterThan(least);
    }
    expect(await tab.locator('.list').evaluate((one) => one.scrollTop)).toBe(0);
    await tab.keyboard.press('Escape');
    await tab.keyboard.press('Home');
    await tab.keyboard.press('Enter');
    expect(await headingOf(tab)).toBe('seats');
  });

  test('Back closes a dialog, and the focus returns after one', async () => {
    const scene = await start();
    await scene.process('app').lock('deploy').acquire();
    const tab = await scene.open();
    await tab.locator('.row').click();
    const button = tab.getByRole('button', { name: 'Release…' });
    const focused = () => tab.locator(':focus').getAttribute('class');
    const closers = [
      () => tab.goBack(),
      () => tab.keyboard.press('Escape'),
      () => tab.keyboard.press('Enter'),
    ];
    for (const close of closers) {
      await button.press('Enter');
      await tab.getByRole('dialog').waitFor();
      await close();
      await tab.locator('dialog').waitFor({ state: 'detached' });
      expect([await headingOf(tab), await focused()]).toEqual(['deploy', 'danger']);
    }
    await button.press('Enter');
    await tab.getByRole('button', { name: 'Force release' }).press('Enter');
    await tab.locator('.state', { hasText: 'Free' }).waitFor();
    await tab.getByRole('button', { name: 'Close' }).press('Enter');
    await expect.poll(focused).toBe('lock');
    // No dialog has left an entry in the history.
    await tab.waitForFunction('history.state === null');
    await tab.goBack();
    await tab.locator('.lock').waitFor({ state: 'detached' });
  });
});
