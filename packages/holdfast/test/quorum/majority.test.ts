/** What each split of the nodes means for an acquire, a renewal and a release. */
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type Holdfast, QuorumError } from '../../src/index.ts';
import { NotOurs, Unavailable } from '../../src/integrations/drop-in/handle.ts';
import { Servers } from '../../src/integrations/drop-in/servers.ts';
import Redlock from '../../src/integrations/redlock/index.ts';
import {
  controlled,
  serversForFile,
  stoppedClock,
  TTL,
  VALID,
  type Wire,
} from '../behaviour/support/controlled.ts';
import { fenceKey, freshName } from './support/nodes.ts';

const server = serversForFile(4);

/** @param states one letter for each node */
async function setUp(states = '...') {
  const clock = stoppedClock();
  const nodes = [...states].map((_, i) => server(i));
  const instance = await controlled(nodes);
  const name = freshName();
  const where = (letter: string) => [...states].flatMap((state, i) => (state === letter ? [i] : []));
  return {
    ...instance,
    clock,
    name,
    where,
    last: instance.wires.at(-1) as Wire,
    /** Lets the pauses between attempts pass, but only while no command is in flight. */
    async settled<T>(call: Promise<T>): Promise<T> {
      let isSettled = false;
      const result = call.finally(() => (isSettled = true));
      result.catch(() => {});
      for (await instance.idle(); !isSettled; await instance.idle()) clock.advance(50);
      return result;
    },
  };
}

describe.each([
  {
    what: 'lock',
    scripts: ['vote', 'renew', 'release', 'topUp'] as const,
    of: (holdfast: Holdfast, name: string) => holdfast.lock(name),
    occupy: (name: string) => ['SET', name, 'hf1-other.process:1', 'PX', TTL] as const,
    holderAt: (node: number, name: string) => server(node).command('GET', name),
    raiseFence: (name: string, to: number) => ['ZADD', fenceKey(name), to, 'alone'] as const,
  },
  {
    what: 'semaphore',
    scripts: ['slotsVote', 'slotsRenew', 'slotsRelease', 'slotsTopUp'] as const,
    of: (holdfast: Holdfast, name: string) => holdfast.semaphore(name, { limit: 1 }),
    occupy: (name: string) =>
      [
        'HSET',
        name,
        'limit',
        '1 0',
        'high',
        1,
        0,
        `hf1-other.process:1 ${(Date.now() + TTL) * 1_000}`,
      ] as const,
    holderAt: async (node: number, name: string) =>
      ((await server(node).command('HGET', name, 0)) as string | null)?.split(' ')[0] ?? null,
    raiseFence: (name: string, to: number) => ['HSET', name, 'f0', to] as const,
  },
])('a $what', ({ scripts: [vote, renew, release, topUp], of, occupy, holderAt, raiseFence }) => {
  const at = (node: number, [command, ...args]: readonly [string, ...(string | number)[]]) =>
    server(node).command(command, ...args);
  const holders = (name: string, count = 3) =>
    Promise.all(Array.from({ length: count }, (_, node) => holderAt(node, name)));

  /** `x`: the node has lost the lease. `!`: it refuses the next call of `script`. */
  async function holding(states: string, script?: Parameters<Wire['hold']>[0]) {
    const all = await setUp(states);
    const lease = await of(all.holdfast, all.name).acquire();
    await all.idle();
    for (const i of all.where('x')) await server(i).command('DEL', all.name);
    for (const i of all.where('!'))
      void all.wires[i]?.hold(script ?? renew).then((it) => it.fail('ERR refused'));
    return { ...all, lease };
  }

  test.each([
    ['..o', true],
    ['.oo', false],
    ['...o', true],
    ['..oo', false],
  ])('with another holder at %s is acquired: %s', async (states, isWon) => {
    const { holdfast, name, where, settled, idle } = await setUp(states);
    for (const i of where('o')) await at(i, occupy(name));
    const lease = await settled(of(holdfast, name).tryAcquire());
    await idle();
    expect(lease !== undefined).toBe(isWon);
    const expected = [...states].map((state) =>
      state === 'o' ? 'hf1-other.process:1' : (lease?.holderId ?? null),
    );
    expect(await holders(name, states.length)).toEqual(expected);
  });

  test('is taken back from a node that has not replied to a failed attempt', async () => {
    const { holdfast, name, last, wires, idle } = await setUp();
    for (const i of [0, 1]) await at(i, occupy(name));
    const votes = wires.map((wire) => wire.hold(vote));
    const trying = of(holdfast, name).tryAcquire();
    for (const one of votes.toReversed()) await (await one).run();
    const rollback = last.hold(release);
    for (const one of votes.slice(0, 2)) await (await one).reply();
    expect(await trying).toBeUndefined();
    await (await rollback).reply();
    await idle();
    expect(await holderAt(2, name)).toBeNull();
  });

  test('gets a token above the fences of a majority, although they are ahead of all clocks', async () => {
    const { holdfast, name, settled } = await setUp();
    const ahead = (Date.now() + 3_600_000) * 1_000;
    for (const i of [1, 2]) await at(i, raiseFence(name, ahead));
    expect((await settled(of(holdfast, name).tryAcquire()))?.fencingToken).toBeGreaterThan(ahead);
  });

  test('is valid from before the votes were requested', async () => {
    const { holdfast, name, wires, clock } = await setUp();
    const held = Promise.all(wires.map((wire) => wire.hold(vote)));
    const acquiring = of(holdfast, name).acquire();
    const votes = await held;
    clock.block(100_000);
    for (const one of votes) await one.reply();
    expect((await acquiring).remainingMs()).toBe(VALID - 100_000);
  });

  test.each([
    ['..x', 'renewed'],
    ['..!', 'renewed'],
    ['.xx', 'lost'],
    ['xx!', 'lost'],
    ['.x!', 'unknown'],
    ['.!!', 'unknown'],
    ['...x', 'renewed'],
    ['..xx', 'lost'],
    ['..x!', 'unknown'],
  ])('is renewed at %s: %s, and restored only after a majority', async (states, outcome) => {
    const { lease, idle, name, where } = await holding(states);
    expect(await lease.renew()).toBe(outcome);
    await idle();
    for (const i of where('x'))
      expect(await holderAt(i, name)).toBe(outcome === 'renewed' ? lease.holderId : null);
  });

  test.each([
    ['..x', 'released'],
    ['..!', 'released'],
    ['.xx', 'lost'],
    ['.x!', 'unknown'],
    ['..xx', 'lost'],
    ['..x!', 'unknown'],
  ])('is released at %s: %s', async (states, outcome) => {
    const { lease } = await holding(states, release);
    expect(await lease.release().catch((error) => error instanceof QuorumError && 'unknown')).toBe(outcome);
  });

  test.each([renew, topUp])(
    'does not stay on a node whose %s is overtaken by the release',
    async (script) => {
      const { lease, last, idle, name } = await holding('..x');
      const late = last.hold(script);
      expect(await lease.renew()).toBe('renewed');
      await late;
      await lease.release();
      await idle();
      await (await late).reply();
      await idle();
      expect(await holders(name)).toEqual([null, null, null]);
    },
  );
});

describe('two permits', () => {
  test('are not granted if a majority has only one of them free', async () => {
    const { holdfast, name, settled } = await setUp();
    for (const i of [0, 1])
      await server(i).command('HSET', name, 0, `hf1-o.p:1 ${(Date.now() + TTL) * 1_000}`);
    expect(await settled(holdfast.semaphore(name, { limit: 2 }).tryAcquire({ permits: 2 }))).toBeUndefined();
  });

  test('are not granted by a majority that does not know that an operator has set the limit to 1', async () => {
    const { holdfast, name, settled } = await setUp();
    await server().command('HSET', name, 'limit', '1 100', 'high', 1, 'set', Date.now() * 1_000);
    const trying = holdfast.semaphore(name, { limit: 2 }).tryAcquire({ permits: 2 });
    expect(await settled(trying).catch(() => undefined)).toBeUndefined();
  });

  test.each([
    [[0, 1], 'renewed'],
    [[1, 1], 'lost'],
  ])('of which two nodes have lost slots %j are %s', async (slots, outcome) => {
    const { holdfast, name, idle } = await setUp();
    const lease = await holdfast.semaphore(name, { limit: 2 }).acquire({ permits: 2 });
    await idle();
    for (const [i, slot] of slots.entries()) await server(i).command('HDEL', name, slot);
    expect(await lease.renew()).toBe(outcome);
  });
});

describe('a drop-in', () => {
  /** With several databases of one server, it counts the votes itself. */
  function databases(count: number): Redis[] {
    const clients = Array.from(
      { length: count },
      (_, db) => new Redis({ host: '127.0.0.1', port: server().port, db }),
    );
    onTestFinished(() => {
      for (const client of clients) client.disconnect();
    });
    return clients;
  }

  test.each([
    [2, 1, false],
    [3, 1, true],
    [3, 2, false],
    [4, 1, true],
    [4, 2, false],
    [5, 2, true],
  ])('with %i clients, of which %i have another holder, acquires: %s', async (count, taken, isWon) => {
    const [clients, name] = [databases(count), freshName()];
    for (const client of clients.slice(0, taken)) await client.set(name, 'other');
    const acquiring = new Redlock(clients, { retryCount: 0 }).acquire([name], TTL);
    expect(await acquiring.then(Boolean, () => false)).toBe(isWon);
  });

  test.each([
    [[new NotOurs(), new NotOurs()], NotOurs],
    [[new NotOurs(), new Error('down')], Unavailable],
  ])('reports contention only if no server has failed: %#', async (errors, type) => {
    const clients = databases(3);
    await Promise.all(clients.map((client) => client.ping()));
    const remaining = [...errors];
    const voting = new Servers(clients).onMajority(async () => {
      if (remaining.length > 0) throw remaining.shift();
    });
    await expect(voting).rejects.toBeInstanceOf(type);
  });
});
