/** What somebody on call needs is in view during an incident, also on a phone. */
import { describe, expect, test } from 'vitest';
import { hasBrowser } from '../../../testkit/src/browser.ts';
import { holdLong, leaveWaiting, PATIENTLY, PHONE, scenes } from './support/scene.ts';

describe.skipIf(!hasBrowser('the dashboard in an incident'))('in a browser', () => {
  const start = scenes();

  test('a row names the holder that has missed a renewal, and not the oldest', async () => {
    const scene = await start();
    await scene.process('healthy').semaphore('pdf', { limit: 3 }).acquire();
    const lease = await scene
      .process('silent', { renewEveryMs: 100 })
      .semaphore('pdf', { limit: 3 })
      .acquire();
    const tab = await scene.open();
    await tab.getByText('healthy, oldest of 2').waitFor();
    lease.stopRenewing();
    await tab.locator('.row[data-state=silent]', { hasText: 'silent, one of 2' }).waitFor();
  });

  test('a row names the holder that is in the deadlock, and not the oldest', async () => {
    const scene = await start();
    const [bystander, first, second] = [
      scene.process('bystander'),
      scene.process('first'),
      scene.process('second'),
    ];
    for (const [i, holdfast] of [bystander, first].entries()) {
      const { holderId, fencingToken } = await holdfast.semaphore('seats', { limit: 2 }).acquire();
      const longAgo = fencingToken - (2 - i) * 60e6;
      await scene.redis.zadd('lock:seats', 'XX', -longAgo, `=${holderId.split(':')[0]}`);
    }
    await holdLong(scene.redis, second, 'orders');
    leaveWaiting(first.lock('orders').acquire());
    leaveWaiting(second.semaphore('seats', { limit: 2 }).acquire());
    const tab = await scene.open();
    await tab.locator('[data-name=seats][data-state=deadlock]', { hasText: 'first, one of 2' }).waitFor();
  });

  test("on a phone, the top of a lock's page has the number of waiters", async () => {
    const scene = await start();
    const seats = scene.process('app').semaphore('seats', { limit: 9 });
    for (let i = 0; i < 12; i++) leaveWaiting(seats.acquire());
    const tab = await scene.open({ width: PHONE });
    await tab.locator('.row').click();
    const box = await tab.getByText('9 leases; 3 waiting').boundingBox();
    expect(box?.y).toBeLessThan(400);
  });

  test("in an outage, old rows are dimmed, and the outage's messages are not", async () => {
    const scene = await start();
    await scene.process('app').lock('report').acquire();
    const tab = await scene.open();
    await tab.locator('.row').click();
    const opacityOf = (selector: string) =>
      tab.locator(selector).evaluate((element) => {
        let opacity = 1;
        for (let one = element; one; one = one.parentElement)
          opacity *= Number(element.ownerDocument.defaultView.getComputedStyle(one).opacity);
        return opacity;
      });
    await scene.redis.call('ACL', 'SETUSER', 'default', '-scan', '-@scripting');
    await expect.poll(() => opacityOf('.row'), PATIENTLY).toBeLessThan(1);
    expect(await opacityOf('.lock .problem')).toBe(1);
    expect(await opacityOf('.empty')).toBe(1);
    await scene.redis.call('ACL', 'SETUSER', 'default', '+@all');
  });
});
