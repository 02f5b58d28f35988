/** How long a detached lease with `maxHoldMs` waits for its adopter, for each kind of lease and store. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Holdfast, type Lease, type LeaseOptions, MemoryServer } from '../../src/index.ts';
import { inVirtualTime, sleep } from './distant.ts';

const LIMITS = { ttlMs: 30_000, maxHoldMs: 20_000 };
const DETACHED_MS = 600_000;
const COOLDOWN_MS = 5_000;

interface Kind {
  readonly what: string;
  acquire(holdfast: Holdfast): Promise<Lease>;
  /** Makes a conflicting request. */
  rival(holdfast: Holdfast): Promise<Lease | undefined>;
  /** How long it stays taken after its lease has expired. */
  readonly afterMs?: number;
  readonly isReadWrite?: boolean;
}

const lock = (what: string, options: Parameters<Holdfast['lock']>[1], afterMs = 0): Kind => ({
  what,
  acquire: (holdfast) => holdfast.lock('a', { ...LIMITS, ...options }).acquire(),
  rival: (holdfast) => holdfast.lock('a').tryAcquire(),
  afterMs,
});
const permits = (what: string, options: LeaseOptions & { slots?: boolean }): Kind => ({
  what,
  acquire: (holdfast) => holdfast.semaphore('a', { ...LIMITS, ...options, limit: 2 }).acquire(2),
  rival: (holdfast) => holdfast.semaphore('a', { limit: 2 }).tryAcquire(),
});

const KINDS: readonly Kind[] = [
  lock('a lock', {}),
  lock('a lock without renewal', { renew: false }),
  lock('a lock with cooldownMs', { cooldownMs: COOLDOWN_MS }, COOLDOWN_MS),
  lock('a lock with minHoldMs', { minHoldMs: 60_000 }),
  lock('a lock with minHoldMs from the release', { minHoldMs: 8_000, minHoldFrom: 'release' }, 8_000),
  {
    ...lock('a lock that was taken over', {}),
    async acquire(holdfast) {
      (await holdfast.lock('a').acquire({ identifier: 'ann' })).detach();
      return holdfast.lock('a', LIMITS).acquire({ identifier: 'ann' });
    },
  },
  {
    ...lock('a part of all()', {}),
    acquire: async (holdfast) => (await holdfast.all(['a', 'b'], LIMITS).acquire()).leases[0] as Lease,
  },
  permits('permits', {}),
  permits('permits with slots and minHoldMs', { slots: true, minHoldMs: 60_000 }),
  ...(['read', 'upgradeable', 'write'] as const).map((mode) => ({
    what: `a lease in ${mode} mode`,
    acquire: (holdfast: Holdfast) => holdfast.readWrite('a', LIMITS)[mode].acquire(),
    rival: (holdfast: Holdfast) => holdfast.readWrite('a').write.tryAcquire(),
    isReadWrite: true,
  })),
];

type Scenario = (open: () => Holdfast, pass: (ms: number) => Promise<unknown>) => Promise<void>;

const onNodes = (nodes: number) => (scenario: Scenario) =>
  inVirtualTime((open) => scenario(() => open({ nodes, roundTripMs: 2 }).holdfast, sleep));

function inMemory(scenario: Scenario): Promise<void> {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const server = new MemoryServer();
  const open = () => {
    const holdfast = Holdfast.inMemory({ server }).on('warning', () => {});
    onTestFinished(() => holdfast.close());
    return holdfast;
  };
  return scenario(open, (ms) => vi.advanceTimersByTimeAsync(ms));
}

describe.each([
  { where: 'on one server', run: onNodes(1), kinds: KINDS },
  { where: 'over a quorum', run: onNodes(3), kinds: KINDS.filter(({ isReadWrite }) => !isReadWrite) },
  { where: 'in memory', run: inMemory, kinds: KINDS },
])('$where', ({ run, kinds }) => {
  test.for(kinds)('$what stays taken for the ttlMs of detach(), and no longer', (kind) =>
    run(async (open, pass) => {
      (await kind.acquire(open())).detach({ ttlMs: DETACHED_MS });
      const other = open();
      await pass(DETACHED_MS + (kind.afterMs ?? 0) - 500);
      expect(await kind.rival(other)).toBeUndefined();
      await pass(1_000);
      expect(await kind.rival(other)).toBeDefined();
    }),
  );

  test.for(kinds)('$what can be adopted until that time ends', (kind) =>
    run(async (open, pass) => {
      const text = (await kind.acquire(open())).detach({ ttlMs: DETACHED_MS });
      await pass(DETACHED_MS - 500);
      expect(await (await open().adopt(text)).release()).toBe('released');
    }),
  );

  test.for([
    {
      ttlMs: undefined,
      takenMs: 6_000 + 6_000 / 9,
      what: 'without a ttlMs, maxHoldMs still limits the time',
    },
    { ttlMs: 2_000, takenMs: 2_000, what: 'a ttlMs below the rest of maxHoldMs shortens the lease' },
  ])('$what', ({ ttlMs, takenMs }) =>
    run(async (open, pass) => {
      const lease = await open().lock('a', LIMITS).acquire();
      await pass(LIMITS.maxHoldMs - 6_000);
      lease.detach({ ttlMs });
      const other = open().lock('a');
      await pass(takenMs - 500);
      expect(await other.tryAcquire()).toBeUndefined();
      await pass(1_000);
      expect(await other.tryAcquire()).toBeDefined();
    }),
  );

  test('the maxHoldMs of the adopter ends the longer time', () =>
    run(async (open, pass) => {
      const text = (await open().lock('a', LIMITS).acquire()).detach({ ttlMs: DETACHED_MS });
      await open().adopt(text, { maxHoldMs: 3_000 });
      // Its cooldown is half as long again.
      await pass(5_500);
      expect(await open().lock('a').tryAcquire()).toBeDefined();
    }));
});
