/** A process that holds nothing sends no renewals, and has to keep its process info on the server all the same. */
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { startServer } from '../../../../testkit/src/index.ts';
import { Holdfast } from '../../../src/index.ts';

test('a process that only waits has its label again after the server has lost its data', async () => {
  const server = await startServer();
  const redis = new Redis(server.url);
  onTestFinished(async () => {
    redis.disconnect();
    await server.shutdown();
  });
  await using reader = new Holdfast(redis, { prefix: 'lock', commandTimeoutMs: 60_000 });
  await using standby = new Holdfast(redis, { prefix: 'lock', label: 'standby', commandTimeoutMs: 60_000 });
  const labels = async () => (await reader.inspect('leader')).queue.map(({ waiter }) => waiter.label);
  await reader.lock('leader', { ttlMs: 600_000 }).acquire();
  standby
    .lock('leader')
    .acquire({ waitMs: Infinity })
    .catch(() => {});
  await expect.poll(labels, { timeout: 20_000 }).toEqual(['standby']);
  // As after a restart, at which somebody else was the first to get the lock.
  await redis.del(...(await redis.keys('*:process:*')), ...(await redis.keys('*:queue:*')));
  await expect.poll(labels, { timeout: 40_000 }).toEqual(['standby']);
});
