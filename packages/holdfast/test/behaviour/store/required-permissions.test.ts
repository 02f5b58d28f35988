/**
 * The permissions that a Redis user needs: all of those that docs/operations/permissions.md lists, and no
 * others.
 */
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { eventually, type RedisProcess, startServer } from '../../../../testkit/src/index.ts';
import { AcquireTimeoutError, type Holdfast } from '../../../src/index.ts';
import { clients } from '../../suites/clients.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { type Instance, instanceOf, KINDS, open } from '../support/instance.ts';
import { paceClock } from '../support/paced-clock.ts';
import { freshName } from '../support/server.ts';

/**
 * All that Holdfast needs on one server, for the prefix `app`: this is the line that
 * docs/operations/permissions.md gives.
 */
const KEYS = '~app:* resetchannels &app:holdfast:*';
const COMMANDS = [
  ...[
    'eval',
    'evalsha',
    'time',
    'get',
    'set',
    'del',
    'exists',
    'pttl',
    'pexpire',
    'publish',
    'subscribe',
    'pubsub|numsub',
  ],
  ...['zadd', 'zrem', 'zrange', 'zcard', 'zscore', 'zmscore', 'zrank', 'zpopmin'],
];
/** And for semaphores over several servers. */
const QUORUM = ['hget', 'hset', 'hdel', 'hmget', 'hgetall', 'hexists'];
/**
 * These are optional: INFO detects a bad eviction policy (and is ioredis's ready check), PING a dead
 * connection, and TYPE names the type of a conflicting key.
 */
const USEFUL = ['info', 'ping', 'type'];
const permissions = (commands: readonly string[]) => commands.map((command) => `+${command}`).join(' ');

const USERS = [
  `user minimal on >secret ${KEYS} -@all ${permissions([...COMMANDS, ...USEFUL])}`,
  `user voter on >secret ${KEYS} -@all ${permissions([...COMMANDS, ...QUORUM, ...USEFUL])}`,
];

const server = sharedServer({ aclLines: USERS });
beforeEach(async () => {
  await server.command('FLUSHALL');
});

/** The denials in the ACL log since its reset, except for CLIENT commands. */
async function refused(one: RedisProcess = server): Promise<string[]> {
  const log = (await one.command('ACL', 'LOG')) as string[][];
  return log
    .map((entry) => String(entry[entry.indexOf('object') + 1]))
    .filter((what) => !/^client/.test(what));
}

describe.each(KINDS)('%s', (kind) => {
  async function as(username: string, prefix?: string) {
    const client = { username, password: 'secret' };
    return withWarnings(await open(server.port, { kind, client, ...(prefix && { prefix }) }));
  }

  async function asVoter(servers: readonly RedisProcess[]) {
    const options = { username: 'voter', password: 'secret' };
    const made = await Promise.all(servers.map(({ port }) => clients[kind]({ port }, options)));
    const end = async () => void (await Promise.all(made.map((one) => one.end())));
    return withWarnings(instanceOf({ client: made.map(({ client }) => client), end }, { prefix: 'app' }));
  }

  function withWarnings(instance: Instance) {
    const warnings: string[] = [];
    instance.holdfast.on('warning', ({ code }) => warnings.push(code));
    return Object.assign(instance, { warnings });
  }

  /** Exercises a lock: uncontended and contended acquires, timeout, renewal, hand-off and inspect. */
  async function exerciseLock(one: Holdfast, two: Holdfast): Promise<void> {
    const name = freshName();
    const [lock, other] = [one.lock(name, { waitMs: 500 }), two.lock(name, { waitMs: 500 })];
    await lock.use(() => {});
    await lock.use(() => {});
    const lease = await lock.acquire();
    expect(await other.tryAcquire()).toBeUndefined();
    await expect(other.acquire({ waitMs: 20 })).rejects.toBeInstanceOf(AcquireTimeoutError);
    expect(await lease.renew()).toBe('renewed');
    const waits = Promise.all([other.use(() => {}), other.use(() => {})]);
    waits.catch(() => {});
    await eventually(async () => (await one.inspect(name)).queueLength === 2, { withinMs: 400, everyMs: 5 });
    expect(await lease.release()).toBe('released');
    await waits;
    expect(await one.inspect(name)).toMatchObject({ state: 'free', queueLength: 0 });
  }

  /** The same for a semaphore with slots, plus a caller that passes a waiter, setLimit and a WrongTypeError. */
  async function exerciseSemaphore(one: Holdfast, two: Holdfast): Promise<void> {
    const name = freshName('seats');
    const seats = one.semaphore(name, { limit: 2, slots: true, waitMs: 500 });
    const lease = await seats.acquire(2);
    const other = two.semaphore(name, { waitMs: 500 });
    expect(await other.tryAcquire()).toBeUndefined();
    const waiting = other.acquire();
    waiting.catch(() => {});
    await eventually(async () => (await seats.inspect()).queueLength === 1, { withinMs: 400, everyMs: 5 });
    expect(await lease.renew()).toBe('renewed');
    expect(await lease.release()).toBe('released');
    await (await waiting).release();
    const held = await seats.acquire(2);
    const heldBack = seats.use(() => {}, { waitMs: 60_000 });
    await eventually(async () => (await seats.inspect()).queueLength === 1);
    await two.semaphore(name, { limit: 4, slots: true }).use(() => {});
    await held.release();
    await heldBack;
    await seats.removeLimit();
    await seats.setLimit(3);
    await expect(two.lock(name).acquire()).rejects.toMatchObject({
      name: 'WrongTypeError',
      found: 'semaphore',
    });
    expect(await seats.inspect()).toMatchObject({ held: 0, limit: 3 });
  }

  /** The same for a read-write lock, with a contended upgrade and downgrade, and a WrongTypeError. */
  async function exerciseReadWrite(one: Holdfast, two: Holdfast): Promise<void> {
    const name = freshName('sides');
    const [lock, other] = [one.readWrite(name), two.readWrite(name)];
    const reader = await other.read.acquire();
    const lease = await lock.upgradeable.acquire();
    const upgraded = lease.upgrade();
    await eventually(async () => (await lock.inspect()).queueLength === 1, { withinMs: 400, everyMs: 5 });
    expect(await reader.release()).toBe('released');
    await upgraded;
    const reading = other.read.acquire();
    await eventually(async () => (await lock.inspect()).queueLength === 1, { withinMs: 400, everyMs: 5 });
    await lease.downgrade();
    await (await reading).release();
    expect(await lease.renew()).toBe('renewed');
    expect(await lease.release()).toBe('released');
    await expect(two.lock(name).acquire()).rejects.toMatchObject({ found: 'read-write lock' });
  }

  /** The same for a flight: two failures, a shared result, and a forget during a run and after it. */
  async function exerciseFlight(one: Holdfast, two: Holdfast): Promise<void> {
    const name = freshName('flight');
    const options = { keepMs: 600_000 };
    /** Runs `first` in one instance while the other waits with `second`. */
    const contend = async (first: () => unknown, second: () => unknown) => {
      let waiting: Promise<unknown> | undefined;
      const run = async () => {
        waiting = two.singleFlight(name, second, options).catch(String);
        await eventually(async () => (await one.inspect(name)).queueLength === 1);
        return first();
      };
      return [await one.singleFlight(name, run, options).catch(String), await waiting];
    };
    const refuse = () => Promise.reject('refused');
    expect(await contend(refuse, refuse)).toEqual(['refused', 'refused']);
    expect(await contend(() => two.forget(name).then(() => 1), refuse)).toEqual([1, 1]);
    expect(await one.singleFlight(name, () => 2, options)).toBe(2);
    await two.forget(name);
    expect(await one.singleFlight(name, () => 3)).toBe(3);
  }

  test('the documented ACL rule covers everything, with a prefix and without a warning', async () => {
    paceClock(server);
    await using one = await as('minimal', 'app');
    await using two = await as('minimal', 'app');
    await server.command('ACL', 'LOG', 'RESET');
    for (let round = 0; round < 3; round++) await exerciseLock(one.holdfast, two.holdfast);
    for (let round = 0; round < 3; round++) await exerciseSemaphore(one.holdfast, two.holdfast);
    for (let round = 0; round < 3; round++) await exerciseReadWrite(one.holdfast, two.holdfast);
    await exerciseFlight(one.holdfast, two.holdfast);
    // The permissions to unsubscribe, and to poll after a message was lost.
    const lease = await one.holdfast.lock('moved', { renew: false }).acquire();
    const waiting = two.holdfast.lock('moved').acquire();
    await server.command('DEL', 'app:moved');
    expect(await (await waiting).release()).toBe('released');
    expect(await lease.release()).toBe('lost');
    await Promise.all([one.holdfast.close(), two.holdfast.close()]);
    expect([...one.warnings, ...two.warnings]).toEqual([]);
    expect(await refused()).toEqual([]);
  });

  describe('over three servers', () => {
    let servers: RedisProcess[];
    beforeAll(async () => {
      servers = await Promise.all([1, 2, 3].map(() => startServer({ aclLines: USERS })));
    });
    afterAll(async () => {
      await Promise.all(servers.map((one) => one.shutdown()));
    });
    const refusals = async () => (await Promise.all(servers.map(refused))).flat();

    test('the ACL rule plus the hash permissions is sufficient, without a warning', async () => {
      paceClock(...servers);
      await using one = await asVoter(servers);
      await using two = await asVoter(servers);
      for (const server of servers) await server.command('ACL', 'LOG', 'RESET');
      for (let round = 0; round < 3; round++) await exerciseLock(one.holdfast, two.holdfast);
      for (let round = 0; round < 3; round++) await exerciseSemaphore(one.holdfast, two.holdfast);
      // The permissions to restore a lease on a node that lost it.
      const lease = await one.holdfast.lock('kept').acquire();
      const seat = await one.holdfast.semaphore('kept seats', { limit: 2 }).acquire();
      const there = async () => (await servers[0]?.command('EXISTS', 'app:kept', 'app:kept seats')) === 2;
      await eventually(there);
      await servers[0]?.command('DEL', 'app:kept', 'app:kept seats');
      expect([await lease.renew(), await seat.renew()]).toEqual(['renewed', 'renewed']);
      await eventually(there, { withinMs: 1_000, everyMs: 5 });
      await Promise.all([one.holdfast.close(), two.holdfast.close()]);
      expect([...one.warnings, ...two.warnings]).toEqual([]);
      expect(await refusals()).toEqual([]);
    });

    test('every hash permission is required', { tags: ['extended'] }, async () => {
      paceClock(...servers);
      const missed: string[] = [];
      for (const command of QUORUM) {
        const others = [...COMMANDS, ...QUORUM, ...USEFUL].filter((one) => one !== command);
        const rule = `reset on >secret ${KEYS} -@all ${permissions(others)}`;
        for (const server of servers) {
          await server.command('ACL', 'SETUSER', 'voter', ...rule.split(' '));
          await server.pipeline([['FLUSHALL'], ['ACL', 'LOG', 'RESET']]);
        }
        await using one = await asVoter(servers);
        await using two = await asVoter(servers);
        await exerciseSemaphore(one.holdfast, two.holdfast).catch(() => {});
        await Promise.all([one.holdfast.close(), two.holdfast.close()]);
        if ((await refusals()).includes(command)) missed.push(command);
      }
      expect(missed).toEqual(QUORUM);
    });
  });

  test('every permission in the ACL rule is required', { tags: ['extended'] }, async () => {
    paceClock(server);
    const missed: string[] = [];
    for (const command of COMMANDS) {
      const others = COMMANDS.filter((one) => one !== command);
      const rule = `reset on >secret ${KEYS} -@all ${permissions([...others, ...USEFUL])}`;
      await server.command('ACL', 'SETUSER', 'less', ...rule.split(' '));
      await server.pipeline([['SCRIPT', 'FLUSH'], ['FLUSHALL'], ['ACL', 'LOG', 'RESET']]);
      await using one = await as('less', 'app');
      await using two = await as('less', 'app');
      await exerciseLock(one.holdfast, two.holdfast).catch(() => {});
      await exerciseSemaphore(one.holdfast, two.holdfast).catch(() => {});
      await Promise.all([one.holdfast.close(), two.holdfast.close()]);
      if ((await refused()).includes(command)) missed.push(command);
    }
    expect(missed).toEqual(COMMANDS);
  });
});
