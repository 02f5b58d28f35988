/** `holdfast/redlock4` does what programs written for redlock 4 rely on. */
import { execFile } from 'node:child_process';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '../../../testkit/src/index.ts';
import Redlock, { type Lock } from '../../src/integrations/redlock4/index.ts';
import { sharedServer } from '../suites/shared-server.ts';

let redlock: Redlock;
let busy: Redlock;
let names = 0;
const fresh = () => `resource:${++names}`;
const connect = () => new Redis({ host: '127.0.0.1', port: server.port });

const server = sharedServer();
beforeAll(async () => {
  redlock = new Redlock([connect()]);
  busy = new Redlock([connect()], { retryCount: 0 });
});
afterAll(async () => {
  await Promise.all([redlock?.quit(), busy?.quit()]);
});

test.each(['one', 'several'])('with promises, %s', async (count) => {
  const resource = count === 'one' ? fresh() : [fresh(), fresh()];
  const lock = await redlock.lock(resource, 5_000);
  const refused = busy.lock(resource, 5_000);
  await expect(refused).rejects.toBeInstanceOf(Redlock.LockError);
  const message = `Exceeded 0 attempts to lock the resource "${resource}".`;
  await expect(refused).rejects.toMatchObject({ message, attempts: 1 });
  expect(await lock.extend(60_000)).toBe(lock);
  expect(lock.expiration - Date.now()).toBeGreaterThan(30_000);
  await lock.unlock();
  await expect(lock.unlock()).rejects.toBeInstanceOf(busy.LockError);
  await expect(lock.extend(1_000)).rejects.toBeInstanceOf(Redlock.LockError);
});

test('takes options for one call, and counts attempts', async () => {
  const resource = fresh();
  const first = await redlock.lock(resource, 60_000);
  const waiting = busy.lockWithOptions(resource, 5_000, { retryCount: 1_000, retryDelay: 10 });
  await eventually(() => server.command('EXISTS', `holdfast:{${resource}}:queue:`));
  await setTimeout(60); // longer than a slow answer, so that it is known to have waited
  await first.unlock();
  const lock = await waiting;
  expect(lock).toBeInstanceOf(Redlock.Lock);
  expect(lock.attempts).toBeGreaterThan(1);
  expect(lock.attemptsRemaining).toBe(1_000 - lock.attempts);
  await lock.unlock();
});

test('emits a server error at each attempt', async () => {
  const resource = fresh();
  const redis = connect();
  await redis.sadd(resource, 'no lock');
  const events: Error[] = [];
  const patient = new Redlock([redis], { retryCount: 2, retryDelay: 10, retryJitter: 0 });
  patient.on('clientError', (error: Error) => events.push(error));
  await expect(patient.lock(resource, 5_000)).rejects.toMatchObject({ attempts: 3 });
  expect(events.map(({ name }) => name)).toEqual(Array(3).fill('WrongTypeError'));
  await patient.quit();
});

test('does not unlock a lock whose resource was changed', async () => {
  const resource = fresh();
  const lock = await redlock.lock(resource, 5_000);
  const [was] = lock.resource.splice(0, 1, fresh());
  await expect(lock.unlock()).rejects.toBeInstanceOf(Redlock.LockError);
  lock.resource[0] = was ?? '';
  await lock.unlock();
});

test('with callbacks', async () => {
  const resource = fresh();
  const steps = await new Promise<unknown[]>((resolve) => {
    redlock.lock(resource, 5_000, (_, lock) => {
      busy.lock(resource, 5_000, (taken) => {
        lock?.extend(5_000, (_, extended) => {
          lock.unlock((failed) => resolve([taken, extended === lock, failed]));
        });
      });
    });
  });
  expect(steps).toEqual([expect.any(Redlock.LockError), true, null]);
});

test("with bluebird's using", async () => {
  const { using } = createRequire(import.meta.url)('bluebird');
  const resource = fresh();
  const failures: Error[] = [];
  const failed = (error: Error) => failures.push(error);
  const work = (lock: Lock) => busy.lock(resource, 5_000).catch(() => lock.resource);
  expect(await using(redlock.disposer(resource, 5_000, failed), work)).toEqual([resource]);
  await (await busy.lock(resource, 5_000)).unlock();
  expect(failures).toEqual([]);
  await using(redlock.disposer(resource, 5_000, failed), (lock: Lock) => lock.unlock());
  expect(failures).toEqual([expect.any(Redlock.LockError)]);
});

test.each(['before', 'after'])('with bluebird, and timers that are faked %s the import', async (when) => {
  const args = [join(import.meta.dirname, 'programs/redlock4-fake-timers.cjs'), server.url, when];
  const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 30_000 });
  expect(stdout).toBe('LockError\n');
});
