/** `holdfast ui` in a browser, with locks that are really held and waited for. */
import { join } from 'node:path';
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import type { Browser, Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { hasBrowser, startBrowser } from '../../testkit/src/browser.ts';
import { eventually, type RedisProcess, startServer } from '../../testkit/src/index.ts';
import { run, type Started, start } from './support/cli.ts';

const LONG = 60_000;

let server: RedisProcess;
let redis: Redis;
let holdfast: Holdfast;
let tool: Started;
let url = '';
beforeAll(async () => {
  server = await startServer();
  redis = new Redis(server.url);
  holdfast = new Holdfast(redis, { prefix: false, label: 'billing', ttlMs: LONG });
  tool = start(server.url, ['ui', '--port', '0', '--json']);
  await eventually(() => tool.text.stdout.includes('}'), {
    withinMs: 20_000,
    what: 'the address of the page',
  });
  url = JSON.parse(tool.text.stdout).url;
});
afterAll(async () => {
  await holdfast?.close();
  redis?.disconnect();
  await server?.shutdown();
});

test('listens on 127.0.0.1 only, and stops on Ctrl-C', async () => {
  expect(url).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/#token=[\w-]{32}$/);
  const own = start(server.url, ['ui', '--port', '0']);
  await eventually(() => own.text.stdout.includes('Ctrl-C'), { withinMs: 20_000 });
  own.child.kill('SIGINT');
  expect(await own.ended).toMatchObject({ code: 0, stderr: '' });
  const taken = await run(server.url, ['ui', '--port', new URL(url).port]);
  expect(taken).toMatchObject({
    code: 69,
    stderr: expect.stringMatching(/is already in use.*--port/),
  });
});

test('accepts the longest name in a URL', async () => {
  const { origin, hash } = new URL(url);
  const query = new URLSearchParams({ name: 'é'.repeat(4_096) });
  const headers = { 'x-holdfast-token': hash.replace('#token=', '') };
  const response = await fetch(`${origin}/events?${query}`, { headers });
  await response.body?.cancel();
  expect(response.status).toBe(200);
});

describe.skipIf(!hasBrowser('holdfast ui'))('in a browser', { tags: ['extended'] }, () => {
  let browser: Browser;
  let tab: Page;
  let said: string[];

  beforeAll(async () => {
    browser = await startBrowser();
  });
  afterAll(() => browser?.close());
  beforeEach(async () => {
    await tab?.context().close();
    await open({ width: 1_280, height: 760 });
  });

  async function open(viewport: { width: number; height: number }, address = url): Promise<void> {
    const context = await browser.newContext({
      viewport,
      colorScheme: viewport.width < 500 ? 'dark' : 'light',
    });
    tab = await context.newPage();
    tab.setDefaultTimeout(20_000);
    said = [];
    tab.on('console', (message) => said.push(message.text()));
    tab.on('pageerror', (error) => said.push(error.message));
    tab.on('request', (request) => request.url().startsWith(new URL(url).origin) || said.push(request.url()));
    await tab.goto(address);
  }
  const rowOf = (name: string) => tab.locator('.row', { hasText: name });

  test('updates holders and waiters live, escapes names, and removes the token from the URL', async () => {
    const nasty = '<img src=x onerror=alert(1)>';
    await using _nasty = await holdfast.lock(nasty).acquire();
    const lease = await holdfast.lock('invoice:42').acquire();
    await rowOf('invoice:42').filter({ hasText: 'billing' }).waitFor();
    await rowOf(nasty).waitFor();
    const waiting = holdfast.lock('invoice:42').acquire();
    await rowOf('invoice:42').filter({ hasText: '1 waiting' }).waitFor();
    await tab.keyboard.press('g');
    await tab.locator('.waits .name', { hasText: 'invoice:42' }).waitFor();
    await tab.keyboard.press('Escape');
    await lease.release();
    await (await waiting).release();
    await rowOf('invoice:42').waitFor({ state: 'detached' });
    expect(tab.url()).not.toContain('token');
    expect(await tab.locator('img').count()).toBe(0);
    expect(said).toEqual([]);
  }, 90_000);

  test('force-releases after confirmation, and logs the user', async () => {
    const { fencingToken } = await holdfast.lock('deploy').acquire();
    await holdfast.lock('deploy-2').acquire();
    await rowOf('deploy-2').waitFor();
    await tab.keyboard.press('/');
    await tab.keyboard.type('deploy');
    await tab.keyboard.press('ArrowDown');
    await tab.keyboard.press('Enter');
    await tab.getByRole('heading', { name: 'deploy', exact: true }).waitFor();
    await tab.getByRole('button', { name: 'Release…' }).click();
    await tab.getByRole('button', { name: 'Cancel' }).click();
    expect((await holdfast.inspect('deploy')).fencingToken).toBe(fencingToken);
    await tab.getByRole('button', { name: 'Release…' }).click();
    await tab.getByRole('button', { name: 'Force release' }).click();
    await tab.getByText('Released.', { exact: true }).waitFor();
    expect((await holdfast.inspect('deploy')).state).toBe('free');
    expect((await run(server.url, ['show', 'deploy'])).stdout).toMatch(
      /RELEASED BY FORCE[\s\S]*released .*via the dashboard on/,
    );
  }, 90_000);

  test('a click counts even if the view is redrawn while the mouse button is down', async () => {
    const lock = holdfast.lock('slow-click');
    const lease = await lock.acquire();
    const waits: Promise<unknown>[] = [];
    const addWaiter = () => waits.push(lock.use(() => {}, { waitMs: LONG }));
    const clickAcrossRedraw = async (target: Locator, redrawn: Locator) => {
      await target.hover();
      await tab.mouse.down();
      addWaiter();
      await redrawn.waitFor();
      await tab.mouse.up();
    };
    addWaiter();
    await tab.locator('.tile.of-waits').click();
    const box = tab.locator('.waits .name', { hasText: 'slow-click' });
    await clickAcrossRedraw(box, box.filter({ hasText: '2 waiting' }));
    await clickAcrossRedraw(tab.getByRole('button', { name: 'Release…' }), tab.getByText('Queue: 3 waiters'));
    await tab.getByRole('dialog').waitFor();
    await lease.release();
    await Promise.all(waits);
    expect(said).toEqual([]);
  }, 90_000);

  test('the holders of a semaphore keep their places when one of them renews', async () => {
    const pool = holdfast.semaphore('pool', { limit: 3 });
    await using first = await pool.acquire();
    await using second = await pool.acquire();
    await rowOf('pool').click();
    await tab.locator('.holder').nth(1).waitFor();
    await first.renew();
    await using third = await pool.acquire();
    await tab.locator('.holder').nth(2).waitFor();
    expect(await tab.locator('.holder .token').allTextContents()).toEqual(
      [first, second, third].map(({ fencingToken }) => `Fencing token ${fencingToken}`),
    );
  }, 90_000);

  test('the timeline keeps a missed renewal after the lock is free', async () => {
    const gone = new Redis(server.url);
    await new Holdfast(gone, { prefix: false, label: 'exporter', ttlMs: 8_000 })
      .lock('nightly-export')
      .acquire();
    gone.disconnect();
    await rowOf('nightly-export').filter({ hasText: 'missed renewal' }).waitFor();
    await tab.locator('.tile.of-silent').click();
    await rowOf('nightly-export').click();
    await tab.getByText('Free', { exact: true }).waitFor();
    await tab.locator('.timeline .missed').first().waitFor();
  }, 90_000);

  test('virtualises and searches a list of 10,000 locks', async () => {
    const names = Array.from({ length: 10_000 }, (_, i) => `item:${i}`);
    for (let from = 0; from < names.length; from += 1_000)
      await holdfast.all(names.slice(from, from + 1_000)).acquire();
    await tab.getByText(/^10,\d{3} locks$/).waitFor({ timeout: 60_000 });
    expect(await tab.locator('.row').count()).toBeLessThan(60);
    await tab.getByRole('searchbox').fill('item:9876');
    await rowOf('item:9876').waitFor();
    await tab.getByRole('searchbox').fill('');
    await tab.locator('.list').press('End');
    await rowOf('item:9999').waitFor();
  }, 120_000);

  test('does not overflow a phone screen', async () => {
    await tab.context().close();
    await holdfast.lock('x'.repeat(300)).acquire();
    await open({ width: 390, height: 800 });
    await tab.locator('.row').first().click();
    await tab.locator('.lock .holder').first().waitFor();
    expect(await tab.evaluate<number>('document.documentElement.scrollWidth')).toBeLessThanOrEqual(390);
    expect(said).toEqual([]);
    const shot = process.env.HOLDFAST_SCREENSHOTS;
    if (shot) await tab.screenshot({ path: join(shot, 'ui-phone.png') });
  }, 90_000);

  test('explains a missing token', async () => {
    await tab.context().close();
    await open({ width: 1_280, height: 760 }, new URL(url).origin);
    await tab.getByText(/missing or invalid token/).waitFor();
    expect(await tab.locator('.row').count()).toBe(0);
  }, 90_000);
});
