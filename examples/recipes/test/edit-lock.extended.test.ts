import { describe, expect, it } from 'vitest';
import { eventually, startProxy } from '../../../packages/testkit/src/index.ts';
import { SHORT_TTL, startFleet } from './harness/fleet.ts';
import type { Replica } from './harness/replica.ts';
import { burst, tally, trafficDuring } from './harness/traffic.ts';

type Claim = { owner: string; fencingToken?: number };
const claim = (replica: Replica, ...args: string[]) => replica.call<Claim>('claim', ...args);
const ownerAfter = async (replica: Replica, ...args: string[]) =>
  (await claim(replica, ...args)).value?.owner;
const LONG_HOLD = { constants: { 'edit-lock': { HOLD_MS: 600_000 }, 'user-lock': { HOLD_MS: 600_000 } } };

describe.concurrent('an edit lock', () => {
  it('goes to one of 30 users, shows the owner, and passes to one of those who take it over', async () => {
    await using fleet = await startFleet('edit-lock', LONG_HOLD);
    const [first, second, third] = fleet.replicas;
    const claims = await burst(fleet, 10, (replica, n) => claim(replica, `user ${n}`));
    const old = String(await fleet.server.command('GET', 'editor:doc'));
    expect(tally(claims.map(({ value }) => value?.owner))).toEqual({ [old]: 30 });
    const [oldToken, ...others] = claims.flatMap(({ value }) => value?.fencingToken ?? []);
    expect(others).toEqual([]);

    const heartbeats = burst(fleet, 5, (replica) => claim(replica, old));
    const owners = await burst(fleet, 2, (replica, n) => ownerAfter(replica, `boss ${n}`, old));
    await heartbeats;
    const boss = String(owners[0]);
    expect(tally(owners)).toEqual({ [boss]: 6 });
    expect(boss).toMatch(/^boss/);
    await first.call('leave', old);
    expect(await claim(second, old)).toEqual({ value: { owner: boss } });
    expect((await claim(third, boss)).value?.fencingToken).toBeGreaterThan(Number(oldToken));
    await first.call('leave', boss);
    expect(await ownerAfter(second, old)).toBe(old);
  });

  it('stays with its user through a rolling restart, a kill, READONLY and OOM', async () => {
    await using fleet = await startFleet('edit-lock', { ...LONG_HOLD, options: SHORT_TTL });
    await claim(fleet.replicas[0], 'ann');
    const owners = await trafficDuring(
      fleet,
      (replica, n) => ownerAfter(replica, n % 2 ? 'ann' : 'bob'),
      () => fleet.rollingRestart(),
    );
    expect(new Set(owners.filter(Boolean))).toEqual(new Set(['ann']));
    const [first, second, third] = fleet.replicas;
    await claim(first, 'ann');
    await first.kill();
    for (const fault of ['READONLY', 'OOM'] as const) {
      const heal = await fleet.fault(fault);
      const during = Promise.all([claim(second, 'ann'), claim(third, 'bob')]);
      await eventually(async () => String(await fleet.server.command('INFO', 'errorstats')).includes(fault));
      await heal();
      await during;
      expect([await ownerAfter(third, 'bob'), await ownerAfter(second, 'ann')]).toEqual(['ann', 'ann']);
    }
  });

  it('survives a heartbeat whose reply from Redis is lost', async () => {
    await using fleet = await startFleet('edit-lock', { ...LONG_HOLD, options: { waitMs: 60_000 } });
    await using proxy = await startProxy(fleet.server);
    const [first, second, third] = fleet.replicas;
    await first.call('connect', proxy.port);
    await claim(first, 'ann');
    proxy.silence('down', 'drop');
    const heartbeat = claim(first, 'ann');
    await eventually(() => proxy.stats.droppedDownBytes > 0);
    expect(await ownerAfter(second, 'bob')).toBe('ann');
    expect(await heartbeat).toHaveProperty('error');
    expect([await ownerAfter(second, 'bob'), await ownerAfter(third, 'ann')]).toEqual(['ann', 'ann']);
  });

  it('ends when the heartbeats stop', async () => {
    await using fleet = await startFleet('edit-lock', { constants: { 'edit-lock': { HOLD_MS: 500 } } });
    const [first, second] = fleet.replicas;
    expect(await ownerAfter(first, 'ann')).toBe('ann');
    await eventually(async () => (await ownerAfter(second, 'bob')) === 'bob');
  });
});

describe.concurrent('a lock with a user as its identifier', () => {
  it('is prolonged on any replica, also after a kill and a rolling restart', async () => {
    await using fleet = await startFleet('edit-lock', LONG_HOLD);
    expect(await fleet.replicas[0].call('holdFor', 'ann')).toEqual({ value: true });
    await fleet.rollingRestart();
    for (const replica of fleet.replicas) {
      expect(await replica.call('holdFor', 'bob')).toEqual({ value: false });
      expect(await replica.call('holdFor', 'ann')).toEqual({ value: true });
      await replica.kill();
    }
  });
});
