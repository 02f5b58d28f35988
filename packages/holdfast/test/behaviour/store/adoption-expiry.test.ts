/** How the adoption scripts, and a resent acquire of several locks, set a lease's expiry. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { GrantedReply, ReplacedLease } from '../../../src/store/target.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { freshName } from '../support/server.ts';
import { limits, openStore, tally } from '../support/store.ts';

const HOUR = 3_600_000;
const OLD = { holderId: 'hf1-old.client', ttlMs: 2 * HOUR };
const NEW = 'hf1-new.client';
const ignore = () => {};

let opened: ReturnType<typeof openStore>;
const server = sharedServer();
beforeAll(async () => {
  opened = openStore(server.port);
});
afterAll(async () => {
  opened[Symbol.dispose]();
});

async function onServer(kind: 'lock' | 'semaphore') {
  const lock = opened.store.lock(freshName(kind));
  const semaphore = opened.store.semaphore(freshName(kind), { limit: 1, slots: false, onLimit: ignore });
  const target = kind === 'lock' ? lock : semaphore.permits(1);
  const { fencingToken } = (await target.acquire(OLD, limits(), ignore)) as GrantedReply;
  return {
    from: { value: `${OLD.holderId}:${fencingToken}`, slots: [] },
    async adopt(from: ReplacedLease, ttlMs: number) {
      const reply = await target.adopt?.(from, { holderId: NEW, ttlMs }, limits(), ignore);
      if (reply?.status !== 'busy') expect(reply).toMatchObject({ leaseMs: ttlMs });
      return reply?.status !== 'busy';
    },
    lease: async () =>
      kind === 'lock' ? lock.inspect(limits()) : (await semaphore.inspect(limits())).leases[0],
  };
}

async function onQuorumNode() {
  const node = opened.store.slots(freshName('slots'));
  const ballot = {
    ...OLD,
    value: `${OLD.holderId}:1`,
    stamp: 1,
    slots: [0],
    permits: 1,
    limit: 1,
    mayUseFastPath: false,
  };
  await node.vote(ballot, limits());
  return {
    node,
    from: ballot,
    adopt: async (from: ReplacedLease, ttlMs: number) =>
      (await node.adopt(from, { ...ballot, holderId: NEW, stamp: 2, ttlMs, tally: tally() }, limits()))
        .kind === 'yes',
    lease: async () => (await node.inspect(limits())).held[0],
  };
}

const hours = (lease?: { remainingMs: number }) => Math.round(Number(lease?.remainingMs) / HOUR);

describe.each([
  ['a lock', () => onServer('lock')],
  ['a permit', () => onServer('semaphore')],
  ['a quorum slot', onQuorumNode],
])('adopting %s', (what, hold) => {
  test('is rejected during the cooldown', async () => {
    const { from, adopt } = await hold();
    for (const value of [from.value, 'hf1-old'])
      expect(await adopt({ ...from, value, cooldownMs: 2 * HOUR }, HOUR)).toBe(false);
    expect(await adopt({ ...from, cooldownMs: HOUR }, HOUR)).toBe(true);
  });

  test('keeps a later expiry', async () => {
    const { from, adopt, lease } = await hold();
    expect(await adopt(from, HOUR)).toBe(true);
    expect(hours(await lease())).toBe(2);
  });

  test("by identifier keeps a lock's later expiry, and a resent request extends the lease", async () => {
    const { adopt, lease } = await hold();
    for (const ttl of [1, 3]) {
      await adopt({ value: 'hf1-old', slots: [] }, ttl * HOUR);
      expect(hours(await lease())).toBe(what === 'a lock' ? Math.max(ttl, 2) : ttl);
    }
  });
});

test('undoing a take-over by identifier frees the quorum slot', async () => {
  const { node, adopt } = await onQuorumNode();
  const from = { value: 'hf1-old', slots: [] };
  await adopt(from, HOUR);
  expect(await node.unadopt(from, `${NEW}:2`, limits())).toBe('released');
  expect(await server.command('HGET', node.key, '0')).toBeNull();
});

test('a resent acquire of several locks extends each to the full ttl', async () => {
  const locks = ['a', 'b'].map((name) => opened.store.lock(freshName(name)));
  const all = opened.store.together(locks);
  await all?.acquire(OLD, limits(), ignore);
  for (const { key } of locks) await server.command('PEXPIRE', key, String(HOUR));
  expect(await all?.acquire(OLD, limits(), ignore)).toMatchObject({ status: 'yours', leaseMs: OLD.ttlMs });
  for (const lock of locks) expect(hours(await lock.inspect(limits()))).toBe(2);
});
