import { Holdfast } from 'holdfast';
import { Cluster, Redis } from 'ioredis';
import { createClient } from 'redis';
import { expect, it, onTestFinished, vi } from 'vitest';
import { sharedServer } from '../../../packages/holdfast/test/suites/shared-server.ts';
import { startCluster, startProxy } from '../../../packages/testkit/src/index.ts';
import { checkOut, giveBack, heartbeat } from '../src/seats.ts';

const HOUR_MS = 3_600_000;
const server = sharedServer();

function instance(redis: Redis | Cluster = new Redis(server.url), options = {}): Holdfast {
  const holdfast = new Holdfast(redis, { prefix: 'lock', waitMs: 60_000, ...options }).on(
    'warning',
    () => {},
  );
  onTestFinished(() => holdfast.close().finally(() => redis.disconnect()));
  return holdfast;
}

/** Makes a seat as old as if its holder had been silent for this long. */
const age = (pool: string, holder: string, ms: number) =>
  server.command('ZINCRBY', `seats:{${pool}}`, -ms, holder);

it('gives five seats to 60 devices at four processes, and a lower limit evicts nobody', async () => {
  const all = [instance(), instance(), instance(), instance()] as const;
  const devices = Array.from({ length: 60 }, (_, i) => `device ${i}`);
  const got = await Promise.all(
    devices.map((device, i) => checkOut(all[i % 4] as Holdfast, 'rush', device, 5)),
  );
  const [leaver = '', ...others] = devices.filter((_, i) => got[i]);
  expect(others).toHaveLength(4);
  await giveBack(all[0], 'rush', leaver);
  expect(await checkOut(all[1], 'rush', 'new', 3)).toBe(false);
  for (const device of others) expect(await checkOut(all[2], 'rush', device, 3)).toBe(true);
  expect(await checkOut(all[3], 'rush', 'new', 5)).toBe(true);
});

it('lets every call be repeated at another process, and a late heartbeat takes no seat', async () => {
  const both = [instance(), instance()] as const;
  for (const one of both) expect(await checkOut(one, 'again', 'ann', 1)).toBe(true);
  for (const one of both) expect(await heartbeat(one, 'again', 'ann')).toBe(true);
  expect(await checkOut(both[0], 'again', 'bob', 1)).toBe(false);
  for (const one of both) await giveBack(one, 'again', 'ann');
  expect(await heartbeat(both[0], 'again', 'ann')).toBe(false);
  expect(await checkOut(both[1], 'again', 'bob', 1)).toBe(true);
});

it('strands no seat if the connection to Redis fails during a call', async () => {
  await using proxy = await startProxy({ port: server.port });
  const cutOff = instance(
    new Redis(proxy.port, '127.0.0.1').on('error', () => {}),
    { waitMs: 300, commandTimeoutMs: 300 },
  );
  await checkOut(cutOff, 'lost', 'ann', 1);
  proxy.silence('down', 'drop');
  await expect(heartbeat(cutOff, 'lost', 'ann')).rejects.toThrow();
  const other = instance();
  expect(await heartbeat(other, 'lost', 'ann')).toBe(true);
  await giveBack(other, 'lost', 'ann');
  expect(await checkOut(other, 'lost', 'bob', 1)).toBe(true);
});

it("ends only a silent holder's seat, whatever the clock of the process says", async () => {
  const holdfast = instance();
  for (const holder of ['alive', 'silent']) await checkOut(holdfast, 'clock', holder, 2);
  const now = Date.now;
  using _ = vi.spyOn(Date, 'now').mockImplementation(() => now() + HOUR_MS);
  expect(await checkOut(holdfast, 'clock', 'early', 2)).toBe(false);
  for (const holder of ['alive', 'silent']) await age('clock', holder, 400_000);
  expect(await heartbeat(holdfast, 'clock', 'alive')).toBe(true);
  for (const holder of ['alive', 'silent']) await age('clock', holder, 400_000);
  expect(await heartbeat(holdfast, 'clock', 'silent')).toBe(false);
  expect(await checkOut(holdfast, 'clock', 'first', 2)).toBe(true);
  expect(await checkOut(holdfast, 'clock', 'second', 2)).toBe(false);
  expect(await server.command('ZRANGE', 'seats:{clock}', 0, -1)).toEqual(['alive', 'first']);
});

it("counts from Redis's time, even if the fencing tokens are an hour ahead of it", async () => {
  const holdfast = instance();
  await checkOut(holdfast, 'ahead', 'ann', 1);
  const fences = (await server.command('KEYS', '*{ahead}*:fence*')) as string[];
  expect(fences).not.toEqual([]);
  for (const key of fences)
    for (const member of (await server.command('ZRANGE', key, 0, -1)) as string[])
      await server.command('ZINCRBY', key, 1_000 * HOUR_MS, member);
  await heartbeat(holdfast, 'ahead', 'ann');
  await age('ahead', 'ann', 600_001);
  expect(await checkOut(holdfast, 'ahead', 'bob', 1)).toBe(true);
});

it('works on a Cluster, and with node-redis', async () => {
  await using cluster = await startCluster();
  const client = await createClient({ url: server.url, RESP: 3 }).connect();
  onTestFinished(() => client.destroy());
  const nodes = cluster.ports.map((port) => ({ host: '127.0.0.1', port }));
  for (const holdfast of [instance(new Cluster(nodes)), new Holdfast(client, { prefix: 'lock' })]) {
    expect([await checkOut(holdfast, 'p', 'ann', 1), await checkOut(holdfast, 'p', 'bob', 1)]).toEqual([
      true,
      false,
    ]);
    await giveBack(holdfast, 'p', 'ann');
    expect(await checkOut(holdfast, 'p', 'bob', 1)).toBe(true);
    await holdfast.close();
  }
});
