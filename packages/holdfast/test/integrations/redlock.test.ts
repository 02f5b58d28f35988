/** `holdfast/redlock` does what programs written for redlock 5 and its fork rely on. */
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually, type RedisProcess, startServer } from '../../../testkit/src/index.ts';
import Redlock, {
  type Client,
  ExecutionError,
  Lock,
  ResourceLockedError,
} from '../../src/integrations/redlock/index.ts';

const NO_RETRY = { retryCount: 0 };

let servers: RedisProcess[];
let clients: Redis[];
let one: Redlock;
let other: Redlock;
let names = 0;
const fresh = () => `resource:${++names}`;

const connect = ({ port }: RedisProcess) => {
  const client = new Redis({ host: '127.0.0.1', port });
  client.on('error', () => {});
  return client;
};

beforeAll(async () => {
  servers = await Promise.all([1, 2, 3].map(() => startServer()));
  clients = servers.map(connect);
  one = new Redlock(clients.slice(0, 1));
  other = new Redlock([connect(servers[0] as RedisProcess)]);
});
afterAll(async () => {
  await other?.quit();
  for (const client of clients ?? []) client.disconnect();
  await Promise.all((servers ?? []).map((server) => server.shutdown()));
});

async function refusal(work: Promise<unknown>): Promise<ExecutionError> {
  const error = await work.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  expect(error).toBeInstanceOf(ExecutionError);
  return error as ExecutionError;
}

test('whoever comes second is refused, and told by whom', async () => {
  const resource = fresh();
  const askedAt = Date.now();
  const lock = await one.acquire([resource], 60_000);
  expect(lock.expiration - askedAt).toBeGreaterThan(59_000);
  const told: Error[] = [];
  const listener = (error: Error) => told.push(error);
  other.on('error', listener);
  const error = await refusal(other.acquire([resource], 60_000, NO_RETRY));
  other.off('error', listener);
  expect(told).toEqual([expect.any(ResourceLockedError)]);
  const stats = await error.attempts[0];
  expect([...(stats?.votesAgainst.values() ?? [])]).toEqual([expect.any(ResourceLockedError)]);
  await lock.release();
  await (await other.acquire([resource], 60_000, NO_RETRY)).release();
  await refusal(lock.release());
});

test.each([true, false])('a refusal has an attempt for each retry, with queue: %s', async (queue) => {
  const resources = [fresh(), fresh()];
  const lock = await one.acquire(resources, 60_000);
  // In the queue, the retry window is also the deadline for the first reply.
  const settings = { queue, retryCount: 2, retryDelay: queue ? 750 : 10, retryJitter: 5 };
  const { message, attempts } = await refusal(other.acquire(resources, 60_000, settings));
  expect(message).toBe('The operation was unable to achieve a quorum during its retry window.');
  const votes = (await Promise.all(attempts)).map(({ votesAgainst }) => [...votesAgainst.values()]);
  const taken = new ResourceLockedError('The operation was applied to: 0 of the 2 requested resources.');
  expect(votes).toEqual([1, 2, 3].map(() => [expect.objectContaining({ message: taken.message })]));
  expect(votes.flat().every((vote) => vote instanceof ResourceLockedError)).toBe(true);
  await lock.release();
});

test('a closed client is tried again, since it may be connected again', async () => {
  const client = connect(servers[0] as RedisProcess);
  const redlock = new Redlock([client], { retryCount: 3, retryDelay: 10, retryJitter: 0 });
  await client.quit();
  await eventually(() => client.status === 'end', { what: 'the end' });
  const { attempts } = await refusal(redlock.acquire([fresh()], 60_000));
  const votes = (await Promise.all(attempts)).map(({ votesAgainst }) => votesAgainst.get(client)?.message);
  expect(votes).toEqual(Array(4).fill('Connection is closed.'));
  const waiting = redlock.acquire([fresh()], 60_000, { retryCount: -1 });
  await client.connect();
  await (await waiting).release();
  await client.quit();
});

test('several resources are all locked, or none', async () => {
  const [a, b, c] = [fresh(), fresh(), fresh()];
  const lock = await one.acquire([a, b], 60_000);
  await refusal(other.acquire([b, c], 60_000, NO_RETRY));
  const free = await other.acquire([c], 60_000, NO_RETRY);
  await refusal(other.acquire([a], 60_000, NO_RETRY));
  await lock.release();
  await free.release();
});

test('an extension gives a new lock; either releases it, once', async () => {
  const resource = fresh();
  const lock = await one.acquire([resource], 60_000);
  const extended = await lock.extend(3 * 86_400_000);
  expect(extended.expiration - Date.now()).toBeGreaterThan(2 * 86_400_000);
  expect(lock.expiration).toBe(0);
  await lock.release();
  await refusal(extended.release());
  await refusal(extended.extend(60_000));
});

test('a lock that ran out can be neither extended nor released', async () => {
  const resource = fresh();
  const lock = await one.acquire([resource], 1_000);
  await eventually(async () => (await clients[0]?.exists(resource)) === 0, { what: 'it runs out' });
  await refusal(lock.extend(60_000));
  await refusal(lock.release());
});

test.each([1, 2])('another process extends and releases by the value, with %i resources', async (count) => {
  const resources = Array.from({ length: count }, fresh);
  const { value, expiration } = await one.acquire(resources, 60_000);
  const extended = await new Lock(other, resources, value, [], expiration).extend(60_000);
  await refusal(one.acquire(resources, 60_000, NO_RETRY));
  await new Lock(one, resources, extended.value, [], extended.expiration).release();
  await (await one.acquire(resources, 60_000, NO_RETRY)).release();
  await refusal(new Lock(other, resources, value, [], expiration).release());
  await refusal(new Lock(other, resources, 'of another library', [], expiration).release());
});

test('using renews for as long as its routine runs, and releases', async () => {
  const resource = fresh();
  const result = await one.using([resource], 2_000, async (signal, context) => {
    await eventually(() => context.extensions > 3, { what: 'renewals', everyMs: 5 });
    expect(signal.aborted).toBe(false);
    await refusal(other.acquire([resource], 60_000, NO_RETRY));
    return context.lock.resources;
  });
  expect(result).toEqual([resource]);
  await (await other.acquire([resource], 60_000, NO_RETRY)).release();
  await expect(
    one.using([resource], 60_000, NO_RETRY, () => Promise.reject(new Error('mine'))),
  ).rejects.toThrow('mine');
});

test('using tells its routine that the lock is lost', async () => {
  const resource = fresh();
  const work = one.using([resource], 2_000, async (signal) => {
    await clients[0]?.set(resource, 'somebody else', 'PX', 60_000);
    await eventually(() => signal.aborted, { what: 'the signal', everyMs: 5 });
    expect(signal.error).toBeInstanceOf(Error);
  });
  await refusal(work);
});

test('with queue: false it asks again after each delay', async () => {
  const resource = fresh();
  const asks = { queue: false, retryCount: -1, retryDelay: 5, retryJitter: 5 };
  const lock = await one.acquire([resource], 60_000);
  const waiting = other.acquire([resource], 60_000, asks);
  await refusal(other.acquire([resource], 60_000, { ...asks, retryCount: 2 }));
  expect(await clients[0]?.exists(`holdfast:{${resource}}:queue:`)).toBe(0);
  await lock.release();
  await (await waiting).release();
});

test('of three servers one may be gone; of those that did not answer the error names each', async () => {
  const resource = fresh();
  const quorum = new Redlock(clients as Client[], { retryCount: -1, retryDelay: 100 });
  await servers[2]?.shutdown();
  const lock = await quorum.acquire([resource], 60_000);
  await refusal(quorum.acquire([resource], 60_000, NO_RETRY));
  await new Lock(quorum, [resource], lock.value, [], lock.expiration).release();
  await servers[1]?.shutdown();
  const stats = await (await refusal(quorum.acquire([resource], 60_000, NO_RETRY))).attempts[0];
  expect(stats).toMatchObject({ membershipSize: 3, quorumSize: 2 });
  expect([...(stats?.votesAgainst.keys() ?? [])]).toEqual(clients.slice(1));
});

test('db names the database that has the locks', async () => {
  const resource = fresh();
  const elsewhere = new Redlock([connect(servers[0] as RedisProcess)], { db: 5 });
  const lock = await elsewhere.acquire([resource], 60_000);
  await (await one.acquire([resource], 60_000, NO_RETRY)).release();
  await clients[0]?.select(5);
  await refusal(one.acquire([resource], 60_000, NO_RETRY));
  await clients[0]?.select(0);
  await lock.release();
  await elsewhere.quit();
  expect([one.settings.db, elsewhere.settings.db]).toEqual([0, 5]);
  expect([-1, 0.5, 16].map((db) => new Redlock(clients.slice(0, 1), { db }).settings.db)).toEqual([0, 0, 0]);
});

test('a lock may last as long as a hundred thousand years', async () => {
  const resources = [fresh(), fresh()];
  const lock = await (await one.acquire(resources, 60_000)).extend(3.2e15);
  expect(await clients[0]?.pttl(resources[1] ?? '')).toBeGreaterThan(3.1e15);
  await lock.release();
});

test('quit ends the clients, and leaves locked what was locked', async () => {
  const resource = fresh();
  const leaving = new Redlock([connect(servers[0] as RedisProcess)]);
  await leaving.acquire([resource], 60_000);
  await leaving.quit();
  await eventually(() => [...leaving.clients].every(({ status }) => status === 'end'), { what: 'the end' });
  await refusal(one.acquire([resource], 60_000, NO_RETRY));
});

test('what can never work is named at once', async () => {
  expect(() => new Redlock([{} as Redis])).toThrow(/client/);
  expect(() => new Redlock(clients.slice(0, 1), {}, { acquireScript: '' } as never)).toThrow(/scripts/);
  await expect(one.acquire([fresh()], 1.5)).rejects.toThrow(
    'Duration must be an integer value in milliseconds.',
  );
  await expect(one.acquire([fresh()], 0)).rejects.toThrow(/duration/);
  await expect(one.acquire([], 60_000)).rejects.toThrow(/empty list/);
});
