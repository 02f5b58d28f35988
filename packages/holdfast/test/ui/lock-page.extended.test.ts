/** What the dashboard says about one lock: its holders, its waiters and a deadlock. */
import { Cluster, Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import { aclLine } from '../../../cli/src/doctor/acl.ts';
import { hasBrowser } from '../../../testkit/src/browser.ts';
import { startCluster } from '../../../testkit/src/index.ts';
import type { Holdfast } from '../../src/index.ts';
import { holdLong, leaveWaiting, namesIn, PATIENTLY, type Scene, scenes } from './support/scene.ts';

async function queueUp(lock: { inspect(): Promise<{ queueLength: number }> }, calls: Promise<unknown>[]) {
  for (const call of calls) leaveWaiting(call);
  await expect
    .poll(async () => (await lock.inspect()).queueLength, PATIENTLY)
    .toBeGreaterThanOrEqual(calls.length);
}

const times = <T>(length: number, make: () => T) => Array.from({ length }, make);

describe.skipIf(!hasBrowser("a lock's page"))('in a browser', () => {
  const start = scenes();

  /** Finds the last of many waiters and holders, and releases the holder. */
  async function findAndRelease(scene: Scene, client: object): Promise<void> {
    const seatsOf = (label: string) => scene.process(label, {}, client).semaphore('seats', { limit: 61 });
    const seats = seatsOf('crowd');
    await Promise.all(times(60, () => seats.acquire()));
    await seatsOf('stuck').acquire();
    await queueUp(
      seats,
      times(110, () => seats.acquire()),
    );
    leaveWaiting(seatsOf('latecomer').acquire(3));
    const tab = await scene.open({ client });
    await tab.getByRole('searchbox').fill('latecomer');
    await tab.locator('.row', { hasText: '111 waiting' }).click();
    await tab.getByLabel('Find a waiter').fill('latecomer');
    await tab.locator('.waiters li', { hasText: /^111\. latecomer.* 3 permits, for/ }).waitFor();
    await tab.getByLabel('Find a holder').fill('stuck');
    await tab.locator('.holder', { hasText: 'stuck' }).getByRole('button').click();
    await tab.getByRole('button', { name: 'Force release' }).click();
    await tab.locator('dialog').getByText('handed to a waiter').waitFor();
    expect((await seats.inspect()).leases.map(({ holder }) => holder.label)).toEqual(
      times(61, () => 'crowd'),
    );
    await tab.locator('.trace', { hasText: `/${process.pid} (stuck), by` }).waitFor();
  }

  test("finds and releases any holder, as a user with doctor's ACL rule", async () => {
    const scene = await start();
    const scope = { prefix: 'lock:', quorum: false, cluster: false, database: false };
    const rule = aclLine(undefined, scope, { isRedis60: false, hasShardedPubSub: true });
    await scene.redis.call('ACL', ...rule.split(' ').slice(1));
    const client = new Redis(scene.url, { username: 'holdfast', password: 'PASSWORD' });
    onTestFinished(() => client.disconnect());
    await findAndRelease(scene, client);
  });

  test('finds and releases any holder in a Cluster', async () => {
    const cluster = await startCluster({ replicasPerMaster: 0 });
    onTestFinished(() => cluster.shutdown());
    const client = new Cluster([{ host: '127.0.0.1', port: cluster.ports[0] ?? 0 }]);
    onTestFinished(() => client.disconnect());
    await findAndRelease(await start(), client);
  });

  test('counts and pages through all readers and waiters', async () => {
    const scene = await start();
    const app = scene.process('app');
    const doc = app.readWrite('doc');
    await app.readWrite('doc', { minHoldMs: 300_000 }).read.use(() => {});
    const readers = await Promise.all(times(15, () => doc.read.acquire()));
    await queueUp(
      doc,
      times(130, () => doc.write.acquire()),
    );
    const tab = await scene.open({ hash: '#/lock/doc' });
    await tab.getByText('Read-write lock: 15 readers; 1 cooling down').waitFor();
    const holders = tab.getByRole('group', { name: 'Pages of holders' });
    const shown: string[] = [];
    for (const range of ['1–5', '6–10', '11–15']) {
      await holders.getByText(`${range} of 15`).waitFor();
      shown.push(...(await tab.locator('.token').allTextContents()));
      await holders.getByRole('button', { name: 'Next' }).press('Enter');
    }
    expect(shown).toEqual(readers.map(({ fencingToken }) => `Fencing token ${fencingToken}`).sort());
    await tab.getByRole('group', { name: 'Pages of waiters' }).getByRole('button', { name: 'Last' }).click();
    await tab.getByText('101–130 of 130').waitFor();
    expect(await tab.locator('.waiters li').last().textContent()).toMatch(/^130\. app .* write, for/);
    await Promise.all(readers.slice(0, 8).map((lease) => lease.release()));
    await holders.getByText('6–7 of 7').waitFor();
  });

  test('puts a holder that has missed a renewal first', async () => {
    const scene = await start();
    const seatsOf = (holdfast: Holdfast) => holdfast.semaphore('seats', { limit: 500 });
    const alive = seatsOf(scene.process('alive'));
    const leases = await Promise.all(times(120, () => alive.acquire()));
    const dead = await seatsOf(scene.process('dead')).acquire(2);
    // All leases are ten minutes old, and the newest was last renewed five minutes ago.
    const idOf = ({ holderId }: { holderId: string }) => holderId.split(':')[0];
    for (const lease of [...leases, dead]) await scene.redis.zincrby('lock:seats', 600e6, `=${idOf(lease)}`);
    await scene.redis.zincrby('lock:seats', -300e6, `${idOf(dead)} 2`);
    const tab = await scene.open();
    await tab.locator('.row', { hasText: '1 of 121 leases: missed renewal' }).click();
    expect(await tab.locator('.holder').first().textContent()).toMatch(/^dead.*No renewal for/);
    expect(await tab.locator('.holder.silent').count()).toBe(1);
    expect(await tab.locator('.state').textContent()).toBe('Semaphore: 122 of 500 permits held, 121 leases');
  });

  test('names each limit that is in force, and whose it is', async () => {
    const scene = await start();
    const seats = scene.process('app').semaphore('seats', { limit: 5 });
    await seats.acquire();
    const tab = await scene.open({ hash: '#/lock/seats' });
    await tab.getByText('1 of 5 permits held').waitFor();
    const limits = () => tab.locator('.limit').allTextContents();
    expect(await limits()).toEqual([]);
    await scene.process('operator').semaphore('seats').setLimit(2);
    await tab.getByText(/^Limit 2, set by an operator .* ago\.$/).waitFor();
    const careful = scene.process('careful').semaphore('seats', { limit: 1 });
    for (const call of times(2, () => careful.acquire())) leaveWaiting(call);
    await expect
      .poll(limits, PATIENTLY)
      .toEqual([
        expect.stringContaining('set by an operator'),
        expect.stringMatching(/^Limit 1, passed by careful /),
        expect.stringMatching(/^Limit 5, passed by app /),
      ]);
    expect(await tab.locator('.holder .who').first().textContent()).toContain('1 permit, limit 5');
    await tab.locator('.waiters li', { hasText: '1 permit, limit 1' }).first().waitFor();
  });

  test('does not count the permits of one lease as several holders', async () => {
    const scene = await start();
    await scene.process('app').semaphore('seats', { limit: 5 }).acquire(3);
    expect(await (await scene.open()).locator('.row .label', { hasText: 'app' }).textContent()).toBe('app');
  });

  test('names a deadlock behind long queues and among many long holds', {
    meta: { warnings: ['HOLDFAST_SHARED_KEY'] },
  }, async () => {
    const scene = await start();
    const [a, b, leader, crowd] = ['a', 'b', 'leader', 'crowd'].map((label) =>
      scene.process(label),
    ) as Holdfast[] as [Holdfast, Holdfast, Holdfast, Holdfast];
    await holdLong(scene.redis, a, 'orders');
    await holdLong(scene.redis, b, 'stock');
    for (let i = 0; i < 25; i++) {
      await holdLong(scene.redis, leader, `led:${i}`);
      for (const call of times(2, () => crowd.lock(`led:${i}`).acquire())) leaveWaiting(call);
    }
    await queueUp(
      { inspect: () => a.inspect('stock') },
      times(110, () => crowd.lock('stock').acquire()),
    );
    leaveWaiting(a.lock('stock').acquire());
    leaveWaiting(b.lock('orders').acquire());
    const tab = await scene.open();
    const suspects = tab.locator('.row', { hasText: 'suspected deadlock' }).locator('.name');
    await expect.poll(() => suspects.allTextContents(), PATIENTLY).toEqual(['stock', 'orders']);
    expect((await namesIn(tab)).slice(0, 2)).toEqual(['stock', 'orders']);
    await suspects.last().click();
    await tab.locator('.waits-for').getByRole('button', { name: 'stock' }).click();
    await tab.getByText('This process waits for orders').waitFor();
    expect(await tab.locator('.holder').textContent()).toMatch(/Suspected deadlock.*restart one/);
  });

  test('says what a holder waits for, and suspects no deadlock without a cycle', async () => {
    const scene = await start();
    const app = scene.process('app');
    await scene.process('other').lock('stock').acquire();
    leaveWaiting(app.lock('stock').acquire({ within: await app.lock('orders').acquire() }));
    const tab = await scene.open({ hash: '#/lock/orders' });
    await tab.getByText('This process waits for stock').waitFor();
    expect(await tab.getByText(/deadlock/i).count()).toBe(0);
  });
});
