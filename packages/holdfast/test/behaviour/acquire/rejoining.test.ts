/** Waiters that may have been dropped from a queue ask again: all of them, in order, and a window at a time. */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { eventually, type RedisProcess, startProxy, startServers } from '../../../../testkit/src/index.ts';
import { MAX_BURST } from '../../../src/acquire/flow/group.ts';
import { Waiter } from '../../../src/acquire/waiter.ts';
import type { Holdfast } from '../../../src/index.ts';
import { openQuorum } from '../../quorum/support/nodes.ts';
import { freshName } from '../support/server.ts';

const FOREVER = { waitMs: Infinity };

let all: RedisProcess[];
beforeAll(async () => {
  all = await startServers(3, {});
});
afterAll(() => Promise.all(all.map((server) => server.shutdown())));

/** Counts the polls in flight, and lists the waiters in the order of their first polls. */
function watchPolls() {
  const seen = { inFlight: 0, most: 0, waiters: new Set<Waiter>() };
  const { poll } = Waiter.prototype;
  const spy = vi.spyOn(Waiter.prototype, 'poll').mockImplementation(function (this: Waiter) {
    seen.waiters.add(this);
    seen.most = Math.max(seen.most, ++seen.inFlight);
    return poll.call(this).finally(() => seen.inFlight--);
  });
  onTestFinished(() => spy.mockRestore());
  return seen;
}

describe.each([1, 3])('on %i server(s)', (count) => {
  const each = (...command: string[]) =>
    Promise.all(all.slice(0, count).map((server) => server.command(...(command as [string]))));
  const queueOf = (name: string) => `holdfast:{${name}}:waiters:`;
  /** Waits until a majority has that many waiters. A node that is slow or subscribes late may lack some. */
  const queued = (name: string, length: number, least = count / 2) =>
    eventually(
      async () => (await each('ZCARD', queueOf(name))).filter((one) => one === length).length >= least,
      {
        what: `${length} waiters`,
        withinMs: 50_000,
      },
    );

  async function start(): Promise<Holdfast> {
    const peer = await openQuorum(all.slice(0, count));
    onTestFinished(() => peer[Symbol.asyncDispose]());
    return peer.holdfast.on('warning', () => {});
  }

  test('after a reconnect, a window of them polls at a time, and the names take turns', async () => {
    const [holdfast, long, short] = [await start(), freshName(), freshName()];
    for (const [name, length] of [
      [long, 3 * MAX_BURST],
      [short, 1],
    ] as const) {
      const semaphore = holdfast.semaphore(name, { limit: 1 });
      await semaphore.acquire();
      for (let i = 0; i < length; i++) semaphore.acquire(FOREVER).catch(() => {});
      await queued(name, length);
    }
    await eventually(async () => (await each('PUBSUB', 'CHANNELS')).every((one) => String(one) !== ''));
    const polls = watchPolls();
    await each('DEL', queueOf(long), queueOf(short));
    await each('CLIENT', 'KILL', 'TYPE', 'pubsub');
    await Promise.all([queued(long, 3 * MAX_BURST), queued(short, 1)]);
    // The first waiter of each name may also poll by its timer.
    expect(polls.most).toBeLessThanOrEqual(MAX_BURST + 2);
    expect([...polls.waiters].findIndex(({ target }) => target.name === short)).toBeLessThan(2 * MAX_BURST);
  });

  test('those that were dropped before the subscription began keep their places', async () => {
    const proxies = await Promise.all(all.slice(0, count).map((server) => startProxy(server)));
    const [other, batch] = [await start(), await openQuorum(proxies)];
    onTestFinished(async () => {
      await batch[Symbol.asyncDispose]();
      await Promise.all(proxies.map((proxy) => proxy.shutdown()));
    });
    const name = freshName();
    const service = other.semaphore(name, { limit: 1 });
    const held = await service.acquire();
    const jobs = batch.holdfast.on('warning', () => {}).semaphore(name, { limit: 1 });
    await batch.drain();
    await Promise.all(proxies.map((proxy) => proxy.refuse(true)));
    const order: (number | string)[] = [];
    const numbers = Array.from({ length: 20 }, (_, i) => i);
    const calls = numbers.map((i) => jobs.use(() => order.push(i), FOREVER));
    await queued(name, 20, count);
    // The server spares a waiter without a subscription for half a second, and the next call drops it.
    await sleep(600);
    for (const proxy of proxies) proxy.silence('up');
    calls.push(service.use(() => order.push('later'), FOREVER));
    await queued(name, 1, count);
    await Promise.all(proxies.map((proxy) => proxy.refuse(false)));
    await eventually(() => proxies.every(({ stats }) => stats.open === 2));
    for (const proxy of proxies) proxy.heal();
    await queued(name, 21);
    await held.release();
    await Promise.all(calls);
    expect(order.indexOf('later')).toBe(20);
  });
});
