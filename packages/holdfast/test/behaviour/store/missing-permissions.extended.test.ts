/** What an ACL user with a missing permission can still do. */
import { beforeEach, describe, expect, test } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import { AcquireTimeoutError, ServerRefusedError } from '../../../src/index.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { recorded } from '../support/events.ts';
import { ioredis, KINDS, open } from '../support/instance.ts';
import { paceClock } from '../support/paced-clock.ts';
import { freshName, holderOf, isHeldBy, queued } from '../support/server.ts';
import { pass, settled, took } from '../support/time.ts';

const USERS = [
  'user all on >secret ~* &* +@all',
  'user changing on >secret ~* &* +@all',
  'user nochannels on >secret ~* resetchannels +@all',
  // The commands for sharded channels need separate permissions.
  'user deaf on >secret ~* &* +@all -subscribe',
  'user nosubscribe on >secret ~* &* +@all -subscribe -ssubscribe',
  'user mute on >secret ~* &* +@all -publish',
  'user nopublish on >secret ~* &* +@all -publish -spublish',
  'user noeval on >secret ~* &* +@all -eval -evalsha',
  'user noevalsha on >secret ~* &* +@all -evalsha',
  'user nozadd on >secret ~* &* +@all -zadd',
  'user nokeys on >secret ~app:* &* +@all',
  'user narrow on >secret ~app:* ~holdfast:* &* +@all',
];

const server = sharedServer({ aclLines: USERS });
beforeEach(() => paceClock(server));

const as = (username: string) => ioredis(server.port, {}, { username, password: 'secret' });

describe('a user with a missing permission', () => {
  test.each(['nochannels', 'nosubscribe', 'nopublish'])(
    '%s: polls, warns once, and gets the lock',
    async (user) => {
      await using waiter = as(user);
      await using holder = ioredis(server.port);
      const warnings = recorded(waiter.holdfast, 'warning');
      for (const name of [freshName(), freshName()]) {
        const lease = await holder.holdfast.lock(name).acquire();
        const waiting = Promise.all(
          [0, 1].map(() => waiter.holdfast.lock(name).use((mine) => mine.fencingToken)),
        );
        await expect(waiter.holdfast.lock(name).acquire({ waitMs: 150 })).rejects.toThrow(
          /not acquired within/,
        );
        const releasedAt = performance.now();
        await lease.release();
        const tokens = await waiting;
        expect(performance.now() - releasedAt).toBeLessThan(1_500);
        expect(Math.min(...tokens)).toBeGreaterThan(lease.fencingToken);
      }
      expect(warnings.map(({ code }) => code)).toEqual(['HOLDFAST_POLLING']);
    },
  );

  test('nopublish: releasing a contended lock succeeds, and warns once', async () => {
    await using holder = as('nopublish');
    await using waiter = ioredis(server.port);
    const warnings = recorded(holder.holdfast, 'warning');
    const name = freshName();
    const lease = await holder.holdfast.lock(name).acquire();
    const waiting = waiter.holdfast.lock(name).acquire();
    await queued(server, name, 1);
    expect(await lease.release()).toBe('released');
    await using next = await waiting;
    expect(await isHeldBy(server, next)).toBe(true);
    expect(warnings.map(({ code }) => code)).toEqual(['HOLDFAST_NO_PUBLISH']);
  });

  test.each([
    { user: 'noeval', permission: /'?eval(sha)?'?/i },
    { user: 'nozadd', permission: /zadd|permission|can't run/i },
    { user: 'narrow', permission: /key/i },
  ])(
    '$user: fails immediately with a typed error that names the permission, and leaks nothing',
    async ({ user, permission }) => {
      await using instance = as(user);
      const name = freshName();
      for (const call of ['acquire', 'tryAcquire'] as const) {
        const { ms, result } = await settled(() => instance.holdfast.lock(name)[call]());
        expect(result).toMatchObject({
          reason: { name: 'ServerRefusedError', reply: 'NOPERM', lockName: name },
        });
        expect(result).toMatchObject({ reason: { message: expect.stringMatching(permission) } });
        expect(ms).toBeLessThan(2_000);
        expect(await holderOf(server, name)).toBeUndefined();
      }
    },
  );
});

test('if the polling waiter is refused, the next waiter of its process takes over', async () => {
  await using waiter = as('changing');
  const name = freshName();
  // The lease of a dead holder: no message will announce its end.
  await server.command('SET', name, 'hf1-dead.dead:1', 'PX', 60_000);
  const waits = [1, 2, 3].map(async (place) => {
    await queued(server, name, place - 1);
    return await settled(() => waiter.holdfast.lock(name).acquire());
  });
  await queued(server, name, 3);
  await server.command('ACL', 'SETUSER', 'changing', 'resetkeys', '~nothing:*');
  for (const { ms, result } of await Promise.all(waits)) {
    expect(result).toMatchObject({ reason: { name: 'ServerRefusedError' } });
    expect(ms).toBeLessThan(4_000);
  }
});

describe.each(KINDS)('with %s', (kind) => {
  async function openAs(username: string) {
    const instance = await open(server.port, { kind, client: { username, password: 'secret' } });
    const warnings: string[] = [];
    instance.holdfast.on('warning', ({ code }) => warnings.push(code));
    return Object.assign(instance, { warnings });
  }

  test.each(['deaf', 'nochannels', 'mute'])(
    'a waiter that is %s polls, still gets the lock, and warns once',
    async (user) => {
      await using holder = await openAs('all');
      await using waiter = await openAs(user);
      for (let round = 0; round < 3; round++) {
        const name = freshName();
        const lease = await holder.holdfast.lock(name).acquire();
        const waiting = waiter.holdfast.lock(name).acquire();
        await pass(50);
        await lease.release();
        const { ms, value } = await took(waiting);
        expect(ms).toBeLessThan(1_000);
        expect(await value.release()).toBe('released');
      }
      const busy = await holder.holdfast.lock('busy').acquire();
      await expect(waiter.holdfast.lock('busy').acquire({ waitMs: 100 })).rejects.toBeInstanceOf(
        AcquireTimeoutError,
      );
      await busy.release();
      const seats = holder.holdfast.semaphore(freshName(), { limit: 2 });
      const held = await seats.acquire(2);
      const polling = waiter.holdfast.semaphore(seats.name).acquire();
      await pass(50);
      await held.release();
      const polled = await took(polling);
      expect(polled.ms).toBeLessThan(1_000);
      expect(await polled.value.release()).toBe('released');
      expect(waiter.warnings).toEqual(['HOLDFAST_POLLING']);
      expect(holder.warnings).toEqual([]);
    },
  );

  test.each(['mute', 'nochannels'])(
    'a holder that is %s releases, warns once that it cannot hand off, and the waiter gets the lock by polling',
    async (user) => {
      await using holder = await openAs(user);
      await using waiter = await openAs('all');
      for (let round = 0; round < 2; round++) {
        const name = freshName();
        const lease = await holder.holdfast.lock(name).acquire();
        const waiting = waiter.holdfast.lock(name).acquire();
        await queued(server, name, 1);
        expect(await lease.release()).toBe('released');
        const { ms, value } = await took(waiting);
        // The first waiter polls once a second.
        expect(ms).toBeLessThan(1_500);
        expect(await value.release()).toBe('released');
      }
      const seats = holder.holdfast.semaphore(freshName(), { limit: 1 });
      const held = await seats.acquire();
      const asking = waiter.holdfast.semaphore(seats.name).acquire();
      await eventually(async () => (await seats.inspect()).queueLength === 1);
      expect(await held.release()).toBe('released');
      expect(await seats.inspect()).toMatchObject({ held: 0, queueLength: 1 });
      const asked = await took(asking);
      expect(asked.ms).toBeLessThan(1_500);
      expect(await asked.value.release()).toBe('released');
      expect(holder.warnings).toEqual(['HOLDFAST_NO_PUBLISH']);
      expect(waiter.warnings).toEqual([]);
    },
  );

  test.each([
    ['noeval', /'eval(sha)?'/i],
    ['noevalsha', /evalsha/i],
    ['nozadd', /command/i],
    ['nokeys', /key/i],
  ])(
    'a missing essential permission (%s) is named immediately in a typed error',
    async (user, permission) => {
      await using instance = await openAs(user);
      const lock = instance.holdfast.lock(freshName());
      // The first call on a connection sends the text of its scripts, and so needs only EVAL.
      if (user === 'noevalsha') await lock.use(() => {});
      for (const call of [() => lock.acquire(), () => lock.tryAcquire(), () => lock.use(() => {})]) {
        const { ms, value } = await took(call().catch((error: unknown) => error));
        expect(value).toBeInstanceOf(ServerRefusedError);
        expect(value).toMatchObject({ reply: 'NOPERM', lockName: lock.name });
        expect(String(value)).toMatch(permission);
        expect(ms).toBeLessThan(500);
      }
      expect(await server.command('EXISTS', lock.name)).toBe(0);
    },
  );
});
