/** `close()` stops the timers of an instance, even those of commands that a node has not answered. */
import { createHook } from 'node:async_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import { eventually, type RedisProcess } from '../../../../testkit/src/index.ts';
import { Holdfast } from '../../../src/index.ts';
import { serversForFile } from '../support/controlled.ts';
import { freshName } from '../support/server.ts';

const server = serversForFile(3);
const SET_BY_LIBRARY = /at (?:Object\.)?set(?:Timeout|Interval) .*\n.*\/holdfast\/(?:src|dist)\//;

/** Returns a function that lists the stacks of the library's pending timers, whether referenced or not. */
function watchTimers(): () => Promise<string[]> {
  const pending = new Map<number, string>();
  Error.stackTraceLimit = 20;
  const hook = createHook({
    init(id, type) {
      const stack = type === 'Timeout' ? (new Error().stack ?? '') : '';
      if (SET_BY_LIBRARY.test(stack)) pending.set(id, stack);
    },
    destroy: (id) => void pending.delete(id),
  }).enable();
  onTestFinished(() => void hook.disable());
  return async () => {
    // Node reports the end of a timer in a later turn.
    await nextTurn();
    await nextTurn();
    return [...pending.values()];
  };
}

async function open(nodes: number): Promise<Holdfast> {
  const clients = Array.from({ length: nodes }, (_, i) => new Redis(server(i).url));
  onTestFinished(() => {
    for (const client of clients) client.disconnect();
  });
  await Promise.all(clients.map((client) => client.ping()));
  const settings = { ttlMs: 600_000, waitMs: 600_000, commandTimeoutMs: 30_000 };
  const holdfast = new Holdfast(nodes === 1 ? clients[0] : clients, { prefix: false, ...settings });
  holdfast.on('warning', () => {});
  return holdfast;
}

function freeze(one: RedisProcess): void {
  one.stop();
  onTestFinished(() => one.cont());
}

const USES: Record<string, (holdfast: Holdfast, name: string) => Promise<unknown>> = {
  'a released lock': (holdfast, name) => holdfast.lock(name).use(() => {}),
  'a held permit': (holdfast, name) => holdfast.semaphore(name, { limit: 2 }).acquire(),
  'an inspection': (holdfast, name) => holdfast.inspect(name),
  async 'a hand-off and a waiter'(holdfast, name) {
    const first = await holdfast.lock(name).acquire();
    const waiters = [1, 2].map(() => holdfast.lock(name).acquire());
    await eventually(async () => (await server().command('ZCARD', `holdfast:{${name}}:queue:`)) === 2);
    await first.release();
    await Promise.race(waiters);
  },
};

describe.each([
  { where: 'one server', nodes: 1, silent: 'never' },
  { where: 'a quorum', nodes: 3, silent: 'never' },
  { where: 'a quorum with a silent node', nodes: 3, silent: 'always' },
  { where: 'a quorum whose node falls silent', nodes: 3, silent: 'later' },
])('on $where', ({ nodes, silent }) => {
  test.each(Object.entries(USES))('no timer is left after %s', async (_, use) => {
    const timers = watchTimers();
    const holdfast = await open(nodes);
    if (silent === 'always') freeze(server(nodes - 1));
    await use(holdfast, freshName());
    if (silent === 'later') freeze(server(nodes - 1));
    await holdfast.close();
    expect(await timers()).toEqual([]);
  });
});

test('a held lease has a timer until close()', async () => {
  const timers = watchTimers();
  const holdfast = await open(1);
  await holdfast.lock(freshName()).acquire();
  expect(await timers()).not.toEqual([]);
  await holdfast.close();
});

test('an inspection that a quorum has not answered before close() still gets its result', async () => {
  const holdfast = await open(3);
  await holdfast.inspect(freshName());
  const timers = watchTimers();
  freeze(server(1));
  freeze(server(2));
  const inspecting = holdfast.inspect(freshName());
  await nextTurn();
  await holdfast.close();
  server(1).cont();
  expect(await inspecting).toMatchObject({ state: 'free' });
  expect(await timers()).toEqual([]);
});
