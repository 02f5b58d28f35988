/** What a log shows of a failure: why each server has failed, and no secret, with any client. */
import { inspect } from 'node:util';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { closedPort, type RedisProcess, startServers } from '../../../../testkit/src/index.ts';
import { Holdfast, HoldfastError } from '../../../src/index.ts';
import { fresh } from '../../suites/backend.ts';
import { type ClientName, clients } from '../../suites/clients.ts';
import { extendedUnless } from '../../suites/tiers.ts';
import { type Any, OURS } from './support.ts';

const IDENTIFIER = 'the-secret-identifier';
/** A holderId, the value of a plain redlock, or the identifier. */
const SECRETS = new RegExp(`hf1-|'[0-9a-f]{32}'|${IDENTIFIER}`);
const logged = (value: unknown) => inspect(value, { depth: null, showHidden: true, customInspect: false });

/** The first server works, and the others refuse every write. */
let servers: RedisProcess[];
beforeAll(async () => {
  servers = await startServers(3, {});
  for (const server of servers.slice(1)) await server.command('CONFIG', 'SET', 'min-replicas-to-write', '1');
});
afterAll(() => Promise.all(servers.map((server) => server.shutdown())));

/** The errors and error events of every drop-in, with leases and with plain locks. */
async function failuresOn(nodes: Any[]): Promise<unknown[]> {
  const events: unknown[] = [];
  const once = { acquireAttemptsLimit: 1, identifier: IDENTIFIER };
  const rewrite = (script: string) => `${script} `;
  const redlocks = [
    new OURS.redlock.default(nodes, { retryCount: 0 }),
    new OURS.redlock.default(nodes, { retryCount: 0 }, { acquireScript: rewrite }),
    new OURS.redlock4(nodes, { retryCount: 0 }),
    new OURS.redlock4(nodes, { retryCount: 0, lockScript: rewrite }),
  ];
  const calls = redlocks.map((redlock) => {
    for (const event of ['error', 'clientError']) redlock.on(event, (error: unknown) => events.push(error));
    return redlock.acquire([fresh('a')], 60_000);
  });
  const { Mutex, Semaphore, RedlockMutex, RedlockSemaphore } = OURS.semaphore;
  const locks =
    nodes.length === 1
      ? [new Mutex(nodes[0], fresh('a'), once), new Semaphore(nodes[0], fresh('a'), 2, once)]
      : [new RedlockMutex(nodes, fresh('a'), once), new RedlockSemaphore(nodes, fresh('a'), 2, once)];
  const errors = [...calls, ...locks.map((lock) => lock.acquire())].map((call) =>
    call.then(
      () => expect.unreachable(),
      (error: unknown) => error,
    ),
  );
  return [...(await Promise.all(errors)), ...events];
}

for (const kind of Object.keys(clients) as ClientName[])
  describe(kind, extendedUnless(kind === 'ioredis 6'), () => {
    test.each([1, 3])('%i refusing servers', async (count) => {
      const made = await Promise.all(servers.slice(-count).map(({ port }) => clients[kind]({ port })));
      const nodes = made.map(({ client }) => client);
      const holdfast = new Holdfast(nodes, { prefix: false, waitMs: 100, commandTimeoutMs: 100 }).on(
        'warning',
        () => {},
      );
      const own = await holdfast
        .lock('own')
        .acquire()
        .catch((error: unknown) => error);
      expect(own).toBeInstanceOf(HoldfastError);
      expect(logged(own)).not.toMatch(SECRETS);
      for (const error of await failuresOn(nodes)) {
        expect(logged(error)).toContain('NOREPLICAS');
        expect(logged(error)).not.toMatch(SECRETS);
      }
      await holdfast.close();
      for (const { end } of made) await end();
    });
  });

test("a quorum's error names the failure of each node", async () => {
  const ports = [servers[0]?.port, servers[1]?.port, await closedPort()] as number[];
  const nodes = ports.map((port) => new Redis({ host: '127.0.0.1', port, maxRetriesPerRequest: 0 }));
  for (const node of nodes) node.on('error', () => {});
  const mutex = new OURS.semaphore.RedlockMutex(nodes, 'why', { acquireAttemptsLimit: 1 });
  const { cause } = await mutex.acquire().catch((error: unknown) => error);
  for (const node of nodes) node.disconnect();
  expect(cause.message).toMatch(/node 2 .*NOREPLICAS.*node 3 .*could not reach the server \(/);
});

test("a client's error keeps its class, and the votes of redlock stay readable", async () => {
  const redis = new Redis(servers[1]?.url ?? '');
  const mutex = new OURS.semaphore.Mutex(redis, 'class', { acquireAttemptsLimit: 1 });
  await expect(mutex.acquire()).rejects.toMatchObject({ name: 'ReplyError', command: { args: [] } });
  const redlock = new OURS.redlock.default([redis], { retryCount: 0 });
  const { attempts } = await redlock.acquire(['votes'], 60_000).catch((error: unknown) => error);
  expect((await attempts[0]).votesAgainst.get(redis).message).toContain('NOREPLICAS');
  redis.disconnect();
});
