/** A holder that resumes after its lease has expired releases it, which leaves only a reservation. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { describe, expect, test } from 'vitest';
import { eventually } from '../../../testkit/src/index.ts';
import { Holdfast, type Lease } from '../../src/index.ts';
import { startRedis } from './support/redis.ts';
import { watch } from './support/viewer.ts';

type Acquire = (holdfast: Holdfast) => Promise<Lease>;

/** Takes a lease whose renewals do not reach the server. Its release does. */
async function silentHolder(url: string, options: object, acquire: Acquire) {
  const client = new Redis(url);
  const holdfast = new Holdfast(client, { prefix: false, ...options });
  const lease = await acquire(holdfast);
  const send = client.sendCommand.bind(client);
  client.sendCommand = (command) => command.promise;
  return {
    async release() {
      client.sendCommand = send;
      await lease.release();
    },
    async [Symbol.asyncDispose]() {
      client.disconnect();
      await holdfast.close();
    },
  };
}

/** Releases `job` once it has missed a renewal and `leftMs` remain. Returns what the dashboard lists as lost. */
async function lostAfterRelease(options: object, leftMs: number) {
  await using setup = await startRedis();
  await using viewer = await watch(setup.redis);
  await using holder = await silentHolder(setup.server.url, options, (one) => one.lock('job').acquire());
  await viewer.until(() => viewer.rows.get('job')?.silent);
  const { clientId } = viewer.rows.get('job') ?? {};
  await eventually(async () => (await setup.redis.pttl('job')) < leftMs, { withinMs: 30_000 });
  await holder.release();
  const { lost } = await viewer.until(() => !viewer.rows.has('job'));
  return { lost, clientId };
}

describe.concurrent('the filter for missed renewals', { timeout: 90_000 }, () => {
  test('keeps a lease that its holder has released during the cooldown', async () => {
    const { lost, clientId } = await lostAfterRelease({}, 4_500);
    expect(lost).toMatchObject([{ name: 'job', clientId, silent: true }]);
  });

  test.each<[string, Acquire]>([
    ['a semaphore', (one) => one.semaphore('job', { limit: 5 }).acquire()],
    ['a read-write lock', (one) => one.readWrite('job').read.acquire()],
  ])('keeps %s whose two holders release one after the other', async (_, acquire) => {
    await using setup = await startRedis();
    await using viewer = await watch(setup.redis);
    await using first = await silentHolder(setup.server.url, {}, acquire);
    await sleep(100);
    await using second = await silentHolder(setup.server.url, {}, acquire);
    await sleep(10_100); // the default ttl
    await viewer.until(() => viewer.rows.get('job')?.silent);
    const { clientId } = viewer.rows.get('job') ?? {};
    await first.release();
    await viewer.until(() => viewer.rows.get('job')?.clientId !== clientId);
    await second.release();
    const { lost } = await viewer.until(() => !viewer.rows.has('job'));
    expect(lost).toMatchObject([{ name: 'job', silent: true }]);
  });

  test('omits a lease that was released in time, and stayed taken for its minHoldMs', async () => {
    const { lost } = await lostAfterRelease({ ttlMs: 24_000, minHoldMs: 30_000 }, Infinity);
    expect(lost).toEqual([]);
  });
});
