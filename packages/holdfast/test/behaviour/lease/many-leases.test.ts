/**
 * Many leases in one process: the commands of one tick share a few socket writes, and renewals are batched.
 */

import { Redis as Redis6 } from 'ioredis';
import { Redis } from 'ioredis5';
import Valkey from 'iovalkey';
import { expect, test } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import { Holdfast } from '../../../src/index.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { describeClients } from '../support/tiers.ts';

const LEASES = 200;
const CLIENTS = { 'ioredis 5': Redis, 'ioredis 6': Redis6, iovalkey: Valkey };

const server = sharedServer();

/** Counts the writes to the client's socket, plain or vectored. */
function writesOf(redis: { readonly stream?: unknown }): () => number {
  let writes = 0;
  const socket = redis.stream as {
    _write: (...args: unknown[]) => void;
    _writev: (...args: unknown[]) => void;
  };
  for (const method of ['_write', '_writev'] as const) {
    const original = socket[method].bind(socket);
    socket[method] = (...args) => {
      writes++;
      original(...args);
    };
  }
  return () => writes;
}

describeClients(Object.keys(CLIENTS) as (keyof typeof CLIENTS)[], (kind) => {
  const Client = CLIENTS[kind];

  test('batches the acquires of one tick, and renewals that are due together', async () => {
    const redis = new (Client as typeof Redis)(server.port);
    await redis.ping();
    await using holdfast = new Holdfast(redis, { prefix: false });
    let renewed = 0;
    holdfast.on('renewed', () => renewed++);
    const writes = writesOf(redis);
    const names = Array.from(
      { length: LEASES },
      (_, i) => `many:${redis.options.port}:${kind}${i}:${Math.random()}`,
    );
    const before = writes();
    const leases = await Promise.all(
      names.map((name) => holdfast.lock(name, { ttlMs: 60_000, renewEveryMs: 500 }).acquire()),
    );
    const acquiring = writes() - before;
    await eventually(() => renewed >= LEASES);
    const renewing = writes() - before - acquiring;
    for (const lease of leases) await lease.release();
    redis.disconnect();
    // The first commands of an instance write its process info and load the script.
    expect(acquiring).toBeLessThan(20);
    expect(renewing).toBeLessThanOrEqual(LEASES / 20);
  });

  test('releases of one tick send the text of their script once', async () => {
    const redis = new (Client as typeof Redis)(server.port);
    const holdfast = new Holdfast(redis, { prefix: false, cooldownMs: 0 });
    const names = Array.from({ length: LEASES }, (_, i) => `closing:${i}`);
    await Promise.all(names.map((name) => holdfast.lock(name).acquire()));
    const received = async () =>
      Number(/total_net_input_bytes:(\d+)/.exec(String(await server.command('INFO', 'stats')))?.[1]);
    const before = await received();
    await holdfast.close();
    expect(await server.command('EXISTS', ...names)).toBe(0);
    expect((await received()) - before).toBeLessThan(500 * LEASES);
    redis.disconnect();
  });
});
