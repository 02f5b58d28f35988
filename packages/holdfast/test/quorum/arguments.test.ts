/** Invalid lists of clients are rejected early, and errors give each node's reason. */
import { once } from 'node:events';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { closedPort, startServer } from '../../../testkit/src/index.ts';
import { Holdfast, type HoldfastEvents, QuorumError } from '../../src/index.ts';
import { paceClock } from '../behaviour/support/paced-clock.ts';
import { freshName, Nodes, openQuorum } from './support/nodes.ts';
import { expectNoSecrets, failureOf } from './support/outcomes.ts';

const PASSWORD = 'p4ss-Of-Node';
const DEADLINE_MS = 1_000;
const GRACE_MS = 400;

let nodes: Nodes;
beforeAll(async () => {
  nodes = await Nodes.start(4);
});
afterAll(() => nodes[Symbol.asyncDispose]());

const addresses = (...indexes: number[]) => indexes.map((i) => ({ port: nodes.server(i).port }));

describe('an invalid list of clients', () => {
  const closed = () => new Redis({ lazyConnect: true });

  it.each<[string, RegExp, () => unknown[]]>([
    ['an empty list', /the list is empty; pass clients .*of 3 or 5/, () => []],
    ['a list with a non-client', /entry 2: it is a string/, () => [closed(), 'redis://x']],
    ['a list with a hole', /entry 3: it is undefined/, () => [closed(), closed(), undefined]],
    ['a nested list', /entry 2: it is a nested array/, () => [closed(), [closed()]]],
  ])('%s is rejected by the constructor', (_, message, list) => {
    expect(() => new Holdfast(list() as never, { prefix: false })).toThrow(message);
    expect(() => new Holdfast(list() as never, { prefix: false })).toThrow(TypeError);
  });

  it('with the same client twice is rejected by the constructor', () => {
    const one = closed();
    expect(() => new Holdfast([one, closed(), one], { prefix: false })).toThrow(/entry 3 is a duplicate/);
  });

  it('with two clients of one server is rejected by the first call of any kind', async () => {
    paceClock(...nodes.servers);
    const name = freshName();
    const uses: ((holdfast: Holdfast) => Promise<unknown>)[] = [
      (holdfast) => holdfast.lock(name).tryAcquire(),
      (holdfast) => holdfast.lock(name).acquire({ waitMs: 600_000 }),
      (holdfast) => holdfast.lock(name).use(() => {}),
      (holdfast) => holdfast.inspect(name),
    ];
    for (const use of uses) {
      await using one = await openQuorum(addresses(0, 1, 0));
      const { error, ms } = await failureOf(use(one.holdfast));
      expect(error).toMatchObject({ name: 'TypeError', code: 'ERR_HOLDFAST_ARGUMENT' });
      expect(error.message).toMatch(/node [13] \(.*\) and node [13] \(.*\) are the same server/);
      expect(ms).toBeLessThan(1_000);
      await nodes.nothingLeft(name);
    }
  });

  it('with two clients of one server is rejected when another server does not answer either', async () => {
    paceClock(nodes.server(0));
    const list = [...addresses(0, 0), { port: await closedPort() }];
    await using one = await openQuorum(list, { commandTimeoutMs: DEADLINE_MS });
    const { error } = await failureOf(one.holdfast.lock(freshName()).tryAcquire());
    expect(error).toMatchObject({ code: 'ERR_HOLDFAST_ARGUMENT' });
  });
});

describe('a read-write lock', () => {
  it('is rejected immediately, with an alternative', async () => {
    await using one = await openQuorum(addresses(0, 1, 2));
    expect(() => one.holdfast.readWrite('doc')).toThrow(TypeError);
    expect(() => one.holdfast.readWrite('doc')).toThrow(
      /read-write lock "doc": needs one server .*is not supported over a quorum; use lock\(\) or semaphore\(\)/,
    );
    expect(() => one.holdfast.readWrite('')).toThrow(/name: expected a non-empty string/);
  });
});

describe('servers that cannot be used', () => {
  it('all down: a QuorumError within the deadline names each with its own reason', async () => {
    paceClock();
    const ports = await Promise.all([closedPort(), closedPort(), closedPort()]);
    await using one = await openQuorum(
      ports.map((port) => ({ port })),
      { commandTimeoutMs: DEADLINE_MS },
    );
    for (const use of [
      () => one.holdfast.lock('down').tryAcquire(),
      () => one.holdfast.lock('down').acquire({ waitMs: DEADLINE_MS }),
      () => one.holdfast.inspect('down'),
    ]) {
      const { error, ms } = await failureOf(use());
      expect(error).toBeInstanceOf(QuorumError);
      expect(error).toMatchObject({ code: 'HOLDFAST_QUORUM', majority: 2, lockName: 'down' });
      const { votes } = error as QuorumError;
      expect(votes.map(({ node }) => node)).toEqual(
        ports.map((port, i) => `node ${i + 1} (ioredis, 127.0.0.1:${port})`),
      );
      for (const { vote, reason } of votes) {
        expect(vote).toBe('none');
        expect(reason).toMatchObject({ code: 'HOLDFAST_CONNECTION' });
      }
      for (const port of ports) expect(error.message).toContain(String(port));
      expect(ms).toBeLessThan(DEADLINE_MS + GRACE_MS);
    }
  });

  it.each(['ioredis 5', 'ioredis 6'] as const)(
    '%s: a wrong password is tolerated on one node, and reported on two',
    async (kind) => {
      await using closed = new Nodes(
        await Promise.all([0, 1, 2].map(() => startServer({ password: PASSWORD }))),
      );
      paceClock(...closed.servers);
      const right = closed.servers.map(({ port }) => ({ port, password: PASSWORD }));
      const wrong = right.map(({ port }) => ({ port, password: `not-${PASSWORD}` }));
      const of = (flags: readonly boolean[]) =>
        flags.map((isRight, i) => (isRight ? right : wrong)[i] ?? { port: 0 });

      await using one = await openQuorum(of([true, false, true]), { kind });
      const name = freshName();
      const lease = await one.holdfast.lock(name).acquire();
      expect(await lease.renew()).toBe('renewed');
      expect(await lease.release()).toBe('released');

      await using two = await openQuorum(of([false, true, false]), { kind, commandTimeoutMs: DEADLINE_MS });
      const { error, ms } = await failureOf(two.holdfast.lock(name).tryAcquire());
      expect(error).toBeInstanceOf(QuorumError);
      expect((error as QuorumError).votes.map(({ reason }) => reason?.message ?? '')).toEqual([
        expect.stringMatching(/password/),
        '',
        expect.stringMatching(/password/),
      ]);
      expect(ms).toBeLessThan(DEADLINE_MS + GRACE_MS);
      expectNoSecrets(error, PASSWORD);
      await closed.nothingLeft(name);
    },
  );

  it('an error that names votes and reasons shows no holderId', async () => {
    await using one = await openQuorum(
      [...addresses(0), { port: await closedPort() }, { port: await closedPort() }],
      {
        commandTimeoutMs: DEADLINE_MS,
      },
    );
    expectNoSecrets((await failureOf(one.holdfast.lock(freshName()).tryAcquire())).error);
  });
});

describe('an inadvisable number of servers', () => {
  const warningsOf = async (count: number) => {
    await using one = await openQuorum(addresses(...Array(count).keys()));
    const warnings: HoldfastEvents['warning'][] = [];
    one.holdfast.on('warning', (warning) => warnings.push(warning));
    for (const name of [freshName(), freshName()]) await one.holdfast.lock(name).use(() => {});
    await one.holdfast.close();
    return warnings;
  };

  it.each([
    [2, /a quorum of two fails when either server does/],
    [4, /a quorum of 4 tolerates no more failures than one of 3/],
  ])('%i: warns once', async (count, message) => {
    expect(await warningsOf(count)).toEqual([
      { code: 'HOLDFAST_QUORUM_SIZE', message: expect.stringMatching(message) },
    ]);
  });

  it('3, and a list of one, are fine', async () => {
    expect(await warningsOf(3)).toEqual([]);
    expect(await warningsOf(1)).toEqual([]);
  });

  it('emits a process warning if there is no listener', {
    meta: { warnings: ['HOLDFAST_QUORUM_SIZE'] },
  }, async () => {
    const warned = once(process, 'warning');
    await using one = await openQuorum(addresses(0, 1));
    await one.holdfast.lock(freshName()).use(() => {});
    expect((await warned)[0]).toMatchObject({ name: 'HoldfastWarning', code: 'HOLDFAST_QUORUM_SIZE' });
  });
});
