/** `holdfast/lock` and `holdfast` are the same locks. */
import { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import { startServer } from '../../../testkit/src/index.ts';
import { Holdfast } from '../../src/index.ts';
import { LeaseLostError, Holdfast as Locks } from '../../src/lock-entry.ts';
import { freshName, queued } from './support/server.ts';

test('a waiter of holdfast/lock gets the lock from a holder of holdfast, with a greater token', async () => {
  const server = await startServer();
  const redis = new Redis(server.url);
  const [complete, locks] = [new Holdfast(redis, { prefix: false }), new Locks(redis, { prefix: false })];
  const name = freshName('entry');

  const first = await complete.lock(name).acquire();
  expect(await locks.lock(name).tryAcquire()).toBeUndefined();
  const waiting = locks.lock(name).acquire();
  await queued(server, name, 1);
  await first.release();
  const second = await waiting;
  expect(second.fencingToken).toBeGreaterThan(first.fencingToken);

  await Promise.all([complete.close(), locks.close()]);
  expect(second.signal.reason).toBeInstanceOf(LeaseLostError);
  await redis.quit();
  await server.shutdown();
});

test('a list of servers is rejected with the name of the right entry point', () => {
  const client = () => new Redis({ lazyConnect: true });
  expect(() => new Locks([client(), client(), client()], { prefix: false })).toThrow(
    /complete package 'holdfast'/,
  );
});
