/**
 * The README's guarantees for every primitive, with each option that changes a lease, with and without a
 * wait. Spikes are in `overload.mocking.test.ts`, and what needs a real server is in the model-based test.
 */
import RedisMock from 'ioredis-mock';
import { describe, expect, test } from 'vitest';
import type { AcquireOptions, Holdfast, Lease } from '../../src/index.ts';
import { cooldownFor } from '../model/model.ts';
import { now, sleep } from '../model/time.ts';
import { inMemory, type OpenInMemory } from './in-memory.ts';

const TTL_MS = 600;
/** Longer than the ttl and than `maxHoldMs`. */
const BUSY_MS = 750;
/** A waiter learns of an expiry by polling. */
const POLL_MS = 400;
/** Timers, steps of the simulated clock, and the margin for drift. */
const SLACK_MS = 25;

interface Options {
  readonly localTurns?: boolean;
  readonly renew?: boolean;
  readonly minHoldMs?: number;
  readonly maxHoldMs?: number;
  readonly cooldownMs?: number;
  readonly waitMs?: number;
}

const OPTIONS: Options[] = [
  {},
  { localTurns: true },
  { renew: false },
  { minHoldMs: 900 },
  { maxHoldMs: 400 },
  { cooldownMs: 500 },
];

type Held = { readonly signal: AbortSignal } & (
  | { readonly fencingToken: number }
  | { readonly leases: readonly Lease[] }
);
type Work = (held: Held) => Promise<void>;
type Take = (holdfast: Holdfast, options: AcquireOptions) => Promise<Lease>;

interface Primitive {
  readonly name: string;
  readonly use: (holdfast: Holdfast, options: Options, work: Work) => Promise<unknown>;
  /** Excludes every caller of `use`. For a set, it takes the part that is acquired first. */
  readonly rival: Take;
  /** What a caller has to wait for, if not `rival`: the last part of a set. */
  readonly obstacle?: Take;
  readonly capacity?: number;
  readonly lacks?: readonly (keyof Options)[];
}

const data = new RedisMock();
const lock =
  (name: string): Take =>
  (holdfast, options) =>
    holdfast.lock(name).acquire(options);
const allPermits: Take = (holdfast, options) =>
  holdfast.semaphore('pool', { limit: 2 }).acquire({ ...options, permits: 2 });
const writer: Take = (holdfast, options) => holdfast.readWrite('doc').write.acquire(options);
const twoLocks = (holdfast: Holdfast, { waitMs, ...options }: Options) =>
  holdfast.all([holdfast.lock('a', options), holdfast.lock('b', options)], { waitMs });

const PRIMITIVES: Primitive[] = [
  { name: 'lock', use: (holdfast, options, work) => holdfast.lock('a', options).use(work), rival: lock('a') },
  {
    name: 'semaphore',
    use: (holdfast, options, work) => holdfast.semaphore('pool', { limit: 2, ...options }).use(work),
    rival: allPermits,
    capacity: 2,
  },
  {
    name: 'writer',
    use: (holdfast, options, work) => holdfast.readWrite('doc', options).write.use(work),
    rival: (holdfast, options) => holdfast.readWrite('doc').read.acquire(options),
    lacks: ['localTurns', 'minHoldMs'],
  },
  {
    name: 'reader',
    use: (holdfast, options, work) => holdfast.readWrite('doc', options).read.use(work),
    rival: writer,
    capacity: Infinity,
    lacks: ['localTurns', 'minHoldMs'],
  },
  {
    name: 'all() of locks',
    use: (holdfast, options, work) => twoLocks(holdfast, options).use(work),
    rival: lock('a'),
    obstacle: lock('b'),
  },
  {
    name: 'all() with a semaphore',
    use: (holdfast, { waitMs, ...options }, work) =>
      holdfast
        .all([holdfast.lock('a', options), holdfast.semaphore('pool', { limit: 2 })])
        .use(work, { waitMs }),
    rival: lock('a'),
    obstacle: allPermits,
  },
  {
    name: 'transact',
    use: (holdfast, options, work) =>
      holdfast.lock('a', options).transact([['GET', 'n']], (_, tx) => work(tx)),
    rival: lock('a'),
  },
  {
    name: 'transact of all()',
    use: (holdfast, options, work) =>
      twoLocks(holdfast, options).transact([['GET', 'n']], (_, tx) => work(tx)),
    rival: lock('a'),
    obstacle: lock('b'),
  },
  {
    name: 'singleFlight',
    use: (holdfast, options, work) => holdfast.singleFlight('a', work, options),
    rival: lock('a'),
    lacks: ['localTurns', 'renew', 'minHoldMs'],
  },
];

const CELLS = PRIMITIVES.flatMap((primitive) =>
  OPTIONS.filter((options) => !primitive.lacks?.some((option) => option in options)).flatMap((options) =>
    [false, true].map((waits) => {
      const title = `${primitive.name}, ${JSON.stringify(options)}, ${waits ? 'after a wait' : 'free'}`;
      return [title, primitive, options, waits] as const;
    }),
  ),
);

const tokenOf = (held: Held) => ('leases' in held ? (held.leases[0] as Lease) : held).fencingToken;
const outcomeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'resolved',
    ({ name }: Error) => name,
  );

describe.each(CELLS)('%s', (_, primitive, options, waits) => {
  const { use, rival, obstacle = rival, capacity = 1 } = primitive;
  const { minHoldMs = 0, maxHoldMs = Infinity, renew = true } = options;
  const cooldownMs = cooldownFor({ ...options, ttlMs: TTL_MS });
  const leaseMs = Math.min(TTL_MS, maxHoldMs);

  async function setUp(open: OpenInMemory) {
    const link = { isCut: false };
    const [holdfast, other] = [open({ ttlMs: TTL_MS, data }, link), open({ ttlMs: TTL_MS, data })];
    if (waits) {
      const lease = await obstacle(open(), {});
      void sleep(BUSY_MS).then(() => lease.release());
    }
    return { holdfast, other, link };
  }

  /** Runs `disturb` under the lease while a rival waits. The times count from the start of the function. */
  async function contest(open: OpenInMemory, disturb: (link: { isCut: boolean }) => Promise<void>) {
    const { holdfast, other, link } = await setUp(open);
    const seen = { lostMs: Infinity, endedMs: Number.NaN, rivalMs: Number.NaN, tokens: [] as number[] };
    let done: Promise<unknown> | undefined;
    const outcome = await outcomeOf(
      use(holdfast, options, async (held) => {
        const startedAt = now();
        seen.tokens.push(tokenOf(held));
        held.signal.addEventListener('abort', () => (seen.lostMs = now() - startedAt));
        const taken = rival(other, {}).then(({ fencingToken }) => {
          seen.rivalMs = now() - startedAt;
          seen.tokens.push(fencingToken);
        });
        const working = disturb(link).then(() => {
          seen.endedMs = now() - startedAt;
        });
        done = Promise.all([taken, working]);
        await working;
      }),
    );
    await done;
    return { ...seen, outcome };
  }

  test('starts on a full lease, notices its loss in time, and blocks nobody for long', () =>
    inMemory(async (open) => {
      const freeMs = Math.max(leaseMs + cooldownMs, minHoldMs);
      const { lostMs, rivalMs, outcome } = await contest(open, (link) => {
        link.isCut = true;
        return sleep(leaseMs + SLACK_MS);
      });
      expect(outcome).toBe('LeaseLostError');
      expect(lostMs).toBeGreaterThan(leaseMs - SLACK_MS);
      expect(lostMs).toBeLessThan(rivalMs);
      expect(rivalMs).toBeGreaterThan(freeMs - SLACK_MS);
      expect(rivalMs).toBeLessThan(freeMs + POLL_MS);
    }));

  test('excludes others for as long as its options say, despite a short outage', () =>
    inMemory(async (open) => {
      const { lostMs, endedMs, rivalMs, tokens, outcome } = await contest(open, async (link) => {
        await sleep(leaseMs / 3 - SLACK_MS);
        link.isCut = true;
        await sleep(leaseMs / 2 - SLACK_MS);
        link.isCut = false;
        await sleep(TTL_MS / 2);
      });
      const endMs = renew ? maxHoldMs : leaseMs;
      expect(outcome).toBe(endMs === Infinity ? 'resolved' : 'LeaseLostError');
      expect(lostMs).toBeGreaterThanOrEqual(endMs - SLACK_MS);
      expect(lostMs).toBeLessThanOrEqual(endMs + SLACK_MS);
      expect(rivalMs).toBeGreaterThan(Math.max(Math.min(lostMs, endedMs), minHoldMs - SLACK_MS));
      // A release is not followed by a cooldown.
      expect(rivalMs).toBeLessThan(Math.max(endedMs, minHoldMs) + POLL_MS);
      expect(tokens[1]).toBeGreaterThan(tokens[0] as number);
    }));

  test('serves its callers in order, within its limit, and with increasing tokens', () =>
    inMemory(async (open) => {
      const { holdfast, other } = await setUp(open);
      const starts: { caller: number; token: number; at: number; running: number }[] = [];
      const calls: Promise<unknown>[] = [];
      let running = 0;
      for (const [caller, instance] of [holdfast, holdfast, other].entries()) {
        const work: Work = async (held) => {
          starts.push({ caller, token: tokenOf(held), at: now(), running: ++running });
          await sleep(100);
          running--;
        };
        calls.push(use(instance, options, work));
        await sleep(10);
      }
      await Promise.all(calls);
      const [callers, tokens] = [starts.map(({ caller }) => caller), starts.map(({ token }) => token)];
      // These exceptions to FIFO order are listed in docs/reference/safety.md.
      const mayOvertake = options.localTurns || primitive.name === 'all() with a semaphore';
      const expected = primitive.name === 'singleFlight' ? [0] : [0, 1, 2];
      expect(mayOvertake ? callers.toSorted() : callers).toEqual(expected);
      expect(callers.filter((caller) => caller < 2)).toEqual(expected.slice(0, 2));
      expect(Math.max(...starts.map((start) => start.running))).toBe(Math.min(capacity, starts.length));
      if (capacity === 1) expect(tokens).toEqual([...new Set(tokens)].toSorted((a, b) => a - b));
      for (const [i, { at }] of starts.slice(capacity).entries())
        expect(at - (starts[i]?.at as number)).toBeGreaterThan(minHoldMs - SLACK_MS);
    }));

  if (waits)
    test('gives up at its deadline, and leaves nothing taken', () =>
      inMemory(async (open) => {
        const { holdfast, other } = await setUp(open);
        const waitMs = BUSY_MS - 100;
        const startedAt = now();
        const outcome = await outcomeOf(use(holdfast, { ...options, waitMs }, async () => {}));
        expect(outcome).toBe('AcquireTimeoutError');
        expect(Math.abs(now() - startedAt - waitMs)).toBeLessThan(SLACK_MS);
        await sleep(100 + SLACK_MS);
        await Promise.all([...new Set([rival, obstacle])].map((take) => take(other, { waitMs: 0 })));
      }));
});
