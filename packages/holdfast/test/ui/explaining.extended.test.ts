/** The page says why something is missing or has failed, and its graph agrees with its list. */
import { describe, expect, test } from 'vitest';
import { hasBrowser } from '../../../testkit/src/browser.ts';
import { DESKTOP, holdLong, leaveWaiting, PATIENTLY, PHONE, scenes } from './support/scene.ts';

const SHARED_KEY = { meta: { warnings: ['HOLDFAST_SHARED_KEY'] } };

describe.skipIf(!hasBrowser("the dashboard's explanations"))('in a browser', () => {
  const start = scenes();

  test('a read-only dashboard says why it has no Release button', async () => {
    const scene = await start();
    await scene.process('app').lock('job').acquire();
    const tab = await scene.open({ hash: '#/lock/job', release: false });
    await tab.getByText('read-only, so it has no Release button').waitFor();
    expect(await tab.locator('header').textContent()).toContain('read-only');
  });

  test.each([DESKTOP, PHONE])(
    'at %i px, 40 holders do not bury the timeline and the queue',
    async (width) => {
      const scene = await start();
      const seats = scene.process('app').semaphore('seats', { limit: 40 });
      await Promise.all(Array.from({ length: 40 }, () => seats.acquire()));
      leaveWaiting(seats.acquire());
      const tab = await scene.open({ hash: '#/lock/seats', width });
      expect((await tab.locator('.waiters li').boundingBox())?.y).toBeLessThan(2_000);
      expect(await tab.locator('header').textContent()).not.toContain('read-only');
    },
  );

  test('the Release dialog says only what still holds after the lock has changed hands', async () => {
    const scene = await start();
    const lease = await scene.process('first').lock('job').acquire();
    const next = scene.process('second').lock('job').acquire();
    const tab = await scene.open({ hash: '#/lock/job' });
    await tab.getByText('Queue: 1 waiter').waitFor();
    await tab.getByRole('button', { name: 'Release…' }).click();
    await lease.release();
    const { fencingToken } = await next;
    const text = await tab.getByRole('dialog').textContent();
    expect(text).toMatch(new RegExp(`token ${lease.fencingToken}.*first .* acquired it on `));
    expect(text).not.toMatch(/second|wait|queue/);
    await tab.getByRole('button', { name: 'Force release' }).click();
    await tab.locator('.answer', { hasText: 'already ended; nothing was released' }).waitFor();
    expect((await scene.process('reader').inspect('job')).fencingToken).toBe(fencingToken);
  });

  test('during an outage, the age of a hold stands still', async () => {
    const scene = await start();
    await scene.process('app').lock('job').acquire();
    const tab = await scene.open();
    const age = tab.locator('.row .since');
    await age.waitFor();
    await scene.redis.call('ACL', 'SETUSER', 'default', '-scan');
    await tab.locator('[data-state=down]').waitFor();
    const before = await age.textContent();
    await tab.waitForTimeout(1_600);
    expect(await age.textContent()).toBe(before);
  });

  test('Force release says why it has failed, and can be pressed again', async () => {
    const scene = await start();
    const app = scene.process('app');
    await app.lock('job').acquire();
    const tab = await scene.open({ hash: '#/lock/job' });
    await tab.getByRole('button', { name: 'Release…' }).click();
    const failures: Record<string, Parameters<typeof tab.route>[1]> = {
      'Refused, so nothing was released: missing or invalid token': (route) =>
        route.continue({ headers: { ...route.request().headers(), 'x-holdfast-token': 'wrong' } }),
      'Refused, so nothing was released: unexpected response (HTTP 403)': (route) =>
        route.fulfill({ status: 403, body: '<h1>Log in</h1>' }),
      'It is not known whether the lease was released': (route) => route.abort(),
    };
    const force = tab.getByRole('button', { name: 'Force release' });
    for (const [text, fail] of Object.entries(failures)) {
      await tab.route(/\/release\?/, fail, { times: 1 });
      await force.click();
      await tab.locator('.answer', { hasText: text }).waitFor();
    }
    expect((await app.inspect('job')).state).toBe('held');
    await force.click();
    await tab.locator('.answer', { hasText: /^Released\.$/ }).waitFor();
    expect(await force.isDisabled()).toBe(true);
  });

  test('the graph marks a cycle at once, through a late holder and a late waiter', SHARED_KEY, async () => {
    const scene = await start();
    const seatsOf = (holdfast: ReturnType<typeof scene.process>) =>
      holdfast.semaphore('seats', { limit: 12 });
    const [last, owner] = [scene.process('last'), scene.process('owner')];
    await holdLong(scene.redis, owner, 'orders');
    for (let i = 0; i < 11; i++) {
      const bystander = scene.process(`holder-${i}`);
      const { holderId } = await seatsOf(bystander).acquire();
      await scene.redis.zincrby('lock:seats', 60e6, `=${holderId.split(':')[0]}`);
      const waiter = scene.process(`waiter-${i}`);
      for (let n = 0; n < 10; n++) leaveWaiting(waiter.lock('orders').acquire());
    }
    const { holderId } = await seatsOf(last).acquire();
    await scene.redis.zincrby('lock:seats', 30e6, `=${holderId.split(':')[0]}`);
    await expect.poll(async () => (await owner.inspect('orders')).queueLength, PATIENTLY).toBe(110);
    leaveWaiting(last.lock('orders').acquire());
    leaveWaiting(seatsOf(owner).acquire());
    const tab = await scene.open();
    await expect.poll(() => tab.getByText('suspected deadlock').count(), PATIENTLY).toBe(2);
    await tab.keyboard.press('g');
    await tab.locator('.waits svg').waitFor();
    expect(await tab.locator('.waits .cycle').count()).toBe(4);
    expect(await tab.locator('.waits .process title', { hasText: /^last/ }).count()).toBe(1);
    expect(await tab.locator('.waits .name title').allTextContents()).toEqual([
      'orders 111 waiting 3 more processes not shown',
      'seats 1 waiting 3 more processes not shown',
    ]);
  });

  test('the graph has all cycles, and says how many other locks it leaves out', SHARED_KEY, async () => {
    const scene = await start();
    const [a, b, c] = [scene.process('a'), scene.process('b'), scene.process('c')];
    for (let i = 0; i < 44; i++) {
      const [holder, waiter] = i % 2 === 0 ? [a, b] : [b, a];
      await holdLong(scene.redis, holder, `job:${i}`);
      leaveWaiting(waiter.lock(`job:${i}`).acquire());
    }
    await c.lock('other').acquire();
    leaveWaiting(a.lock('other').acquire());
    const tab = await scene.open({ hash: '#/waits' });
    await expect.poll(() => tab.locator('.waits .cycle').count(), PATIENTLY).toBe(88);
    await tab.getByText('Not shown: 1 more lock with waiters.').waitFor();
  });

  test('a box of the graph has the labels of all instances that share it', async () => {
    const scene = await start();
    for (const label of ['billing', 'mailer']) {
      const holdfast = scene.process(label);
      await holdfast.lock(label).acquire();
      leaveWaiting(holdfast.lock(label).acquire());
    }
    const tab = await scene.open({ hash: '#/waits' });
    await expect
      .poll(() => tab.locator('.waits .process .first').allTextContents(), PATIENTLY)
      .toEqual(['billing, mailer']);
  });

  test('nothing covers the list on a phone in landscape', async () => {
    const scene = await start();
    await scene.process('app').all(['a', 'b', 'c', 'd', 'e', 'f']).acquire();
    const tab = await scene.open();
    await tab.locator('.row').first().waitFor();
    for (const size of [
      { width: 844, height: 390 },
      { width: 667, height: 320 },
      { width: 568, height: 320 },
    ]) {
      await tab.setViewportSize(size);
      const { y = 0, height = 0 } = (await tab.locator('.list').boundingBox()) ?? {};
      const footer = await tab.locator('footer').boundingBox();
      expect(y + height, `${size.width} px`).toBeLessThanOrEqual(footer?.y ?? size.height);
    }
  });
});
