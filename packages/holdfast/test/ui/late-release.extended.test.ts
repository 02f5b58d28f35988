/** A holder that resumes after its lease has expired releases it, which leaves only a reservation. */
import { Redis } from 'ioredis';
import { describe, expect, test } from 'vitest';
import { eventually } from '../../../testkit/src/index.ts';
import { Holdfast } from '../../src/index.ts';
import { startRedis } from './support/redis.ts';
import { watch } from './support/viewer.ts';

/** Releases `job` once it has missed a renewal and `leftMs` remain. Returns what the dashboard lists as lost. */
async function lostAfterRelease(options: object, leftMs: number) {
  await using setup = await startRedis();
  await using viewer = await watch(setup.redis);
  const client = new Redis(setup.server.url);
  const holdfast = new Holdfast(client, { prefix: false, ...options });
  try {
    const lease = await holdfast.lock('job').acquire();
    // No renewal reaches the server from now on.
    const send = client.sendCommand.bind(client);
    client.sendCommand = (command) => command.promise;
    await viewer.until(() => viewer.rows.get('job')?.silent);
    const { clientId } = viewer.rows.get('job') ?? {};
    await eventually(async () => (await setup.redis.pttl('job')) < leftMs, { withinMs: 30_000 });
    client.sendCommand = send;
    await lease.release();
    const { lost } = await viewer.until(() => !viewer.rows.has('job'));
    return { lost, clientId };
  } finally {
    client.disconnect();
    await holdfast.close();
  }
}

describe.concurrent('the filter for missed renewals', { timeout: 90_000 }, () => {
  test('keeps a lease that its holder has released during the cooldown', async () => {
    const { lost, clientId } = await lostAfterRelease({}, 4_500);
    expect(lost).toMatchObject([{ name: 'job', clientId, silent: true }]);
  });

  test('omits a lease that was released in time, and stayed taken for its minHoldMs', async () => {
    const { lost } = await lostAfterRelease({ ttlMs: 24_000, minHoldMs: 30_000 }, Infinity);
    expect(lost).toEqual([]);
  });
});
