/** What a pause needs of real servers. */
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Holdfast } from '../../../src/index.ts';
import { RedlockSemaphore, Semaphore } from '../../../src/integrations/redis-semaphore/index.ts';
import { freshName, Nodes } from '../../quorum/support/nodes.ts';
import { PATIENT } from '../../suites/timeouts.ts';

const DAY_MS = 86_400_000;

let nodes: Nodes;
beforeAll(async () => {
  nodes = await Nodes.start();
});
afterAll(() => nodes[Symbol.asyncDispose]());

describe.each([1, 3])('on %i server(s)', (count) => {
  function open() {
    const clients = nodes.ports.slice(0, count).map((port) => new Redis(port, '127.0.0.1'));
    const holdfast = new Holdfast(clients, { prefix: false, ...PATIENT });
    onTestFinished(async () => {
      await holdfast.close();
      for (const client of clients) client.disconnect();
    });
    const drain = async () => {
      for (let i = 0; i < 3; i++) await Promise.all(clients.map((client) => client.ping()));
    };
    return { clients, holdfast, drain };
  }

  test('each caller keeps Redis from forgetting a pause', async () => {
    const { clients, holdfast, drain } = open();
    const semaphore = holdfast.semaphore(freshName(), { limit: 3 });
    await semaphore.setLimit(0);
    await drain();
    for (const client of clients) await client.pexpire(semaphore.name, 3_600_000);
    expect(await semaphore.tryAcquire()).toBeUndefined();
    await drain();
    for (const client of clients) expect(await client.pttl(semaphore.name)).toBeGreaterThan(DAY_MS);
  });

  test('the drop-in gets no permit during a pause', async () => {
    const { clients, holdfast } = open();
    const name = freshName();
    const options = { acquireAttemptsLimit: 1, refreshInterval: 0, lockTimeout: 600_000 };
    const dropIn =
      count === 1
        ? new Semaphore(clients[0] as Redis, name, 3, options)
        : new RedlockSemaphore(clients, name, 3, options);
    const operator = holdfast.semaphore(`holdfast-semaphore:${name}`);
    await operator.setLimit(0);
    expect(await dropIn.tryAcquire()).toBe(false);
    await operator.removeLimit();
    expect(await dropIn.tryAcquire()).toBe(true);
    await dropIn.release();
  });
});

test('a node that has missed a pause grants nothing with another, and learns of it', async () => {
  await using operator = await nodes.open();
  await using service = await nodes.open();
  const name = freshName();
  await service.holdfast.semaphore(name, { limit: 3 }).use(() => {});
  await operator.leave(0);
  await operator.holdfast.semaphore(name).setLimit(0);
  await service.leave(2);
  for (const options of [{ limit: 5, limitVersion: 2 }, { limit: 3 }, {}])
    expect(await service.holdfast.semaphore(name, options).tryAcquire()).toBeUndefined();
  await service.drain().catch(() => {});
  expect(await nodes.server(0).command('HGET', name, 'limit')).toMatch(/^0 /);
});
