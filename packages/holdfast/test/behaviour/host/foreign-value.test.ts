/** A lock that is named like a key of the application. */
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { type RedisProcess, startServer } from '../../../../testkit/src/index.ts';
import { Holdfast } from '../../../src/index.ts';
import { paceClock } from '../support/paced-clock.ts';
import { freshName } from '../support/server.ts';

let servers: RedisProcess[];
beforeAll(async () => {
  servers = await Promise.all([startServer(), startServer(), startServer()]);
});
afterAll(() => Promise.all(servers.map((server) => server.shutdown())));

const onAll = (name: string, ...args: string[]) =>
  Promise.all(servers.map((server) => server.command(name, ...args)));

test.each([
  { how: 'a wait', nodes: 1, options: {} },
  { how: 'waitMs: 0', nodes: 1, options: { waitMs: 0 } },
  { how: 'localTurns', nodes: 1, options: { localTurns: true } },
  { how: 'all()', nodes: 1, options: {} },
  { how: 'singleFlight', nodes: 1, options: {} },
  { how: 'a quorum', nodes: 3, options: {} },
])('the timeout of $how names a foreign value only if it has no expiry', async ({ how, nodes, options }) => {
  const clients = servers.slice(0, nodes).map(({ port }) => new Redis(port, '127.0.0.1'));
  onTestFinished(() => {
    for (const client of clients) client.disconnect();
  });
  await Promise.all(clients.map((client) => client.ping()));
  paceClock(...servers);
  await using holdfast = new Holdfast(clients, { prefix: false, waitMs: 120, ...options });
  const name = freshName();
  const lock = how === 'all()' ? holdfast.all([name, freshName()]) : holdfast.lock(name);
  await onAll('SET', name, 'cached');
  const blocked = how === 'singleFlight' ? holdfast.singleFlight(name, () => 1) : lock.acquire();
  await expect(blocked).rejects.toMatchObject({
    code: 'HOLDFAST_ACQUIRE_TIMEOUT',
    message: expect.stringMatching(/Holdfast did not write.*no expiry.*prefix/),
  });
  expect((await onAll('GETDEL', name)).map(String)).toEqual(['cached', 'cached', 'cached']);
  // Over a quorum this enables take.lua, which does not read the expiry.
  await lock.use(() => {});
  await onAll('SET', name, 'the lock of another library', 'EX', '600');
  await expect(lock.acquire()).rejects.toThrow('others hold it');
});
