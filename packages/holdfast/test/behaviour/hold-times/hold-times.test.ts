/** Hold-time statistics: measurement, advice and publishing. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import { adviceFrom, Holdfast } from '../../../src/index.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { stoppedClock } from '../support/controlled.ts';
import { open } from '../support/instance.ts';
import { allKeys } from '../support/server.ts';

const USERS = ['user narrow on >secret ~order:* ~holdfast:{* &* +@all', 'user default on nopass ~* &* +@all'];
const server = sharedServer({ aclLines: USERS });
beforeEach(async () => {
  await server.command('FLUSHALL');
});
afterEach(() => vi.restoreAllMocks());

/** Advances the monotonic clock by `ms`. */
function ageBy(ms: number): void {
  const real = performance.now.bind(performance);
  vi.spyOn(performance, 'now').mockImplementation(() => real() + ms);
}

const NEVER = 'These leases are never released: they expire after their ttl of 100 ms.';

test('advice() reports tail hold times per name template, and suggests options', async () => {
  vi.useFakeTimers();
  const holdfast = Holdfast.inMemory({ ttlMs: 10_000 });
  const hold = async (name: string, ms: number) => {
    const lease = await holdfast.lock(name).acquire();
    await vi.advanceTimersByTimeAsync(ms);
    await lease.release();
  };
  for (let i = 0; i < 98; i++) await hold(`order:${i}`, 20);
  for (let i = 0; i < 2; i++) await hold(`order:${i}`, 1_000);
  const short = holdfast.lock('fixed', { ttlMs: 100, renew: false });
  const late = await short.acquire();
  await vi.advanceTimersByTimeAsync(200);
  expect(late.lost?.reason).toBe('expired');
  expect(holdfast.advice()[1]).toMatchObject({ lost: 1, suggests: {}, text: [expect.any(String), NEVER] });
  await short.use(() => {});
  vi.useRealTimers();

  const [orders, fixed] = holdfast.advice();
  expect(orders).toMatchObject({ template: 'order:*', kind: 'lock', holds: 100, lost: 0, ttlMs: 10_000 });
  expect(orders?.medianMs).toBeGreaterThanOrEqual(20);
  expect(orders?.medianMs).toBeLessThan(25);
  expect(orders?.p99Ms).toBeCloseTo(1_000, -2);
  expect(orders?.suggests).toEqual({ maxHoldMs: 5_000 });
  expect(orders?.text.join(' ')).toMatch(/^99 % of the 100 holds ended within 1 s.* A maxHoldMs of 5 s /);
  expect(fixed).toMatchObject({ template: 'fixed', holds: 2, lost: 1, suggests: { ttlMs: 200 } });
  await holdfast.close();
});

test.for([
  { renew: true, says: [] },
  { renew: false, says: ['A ttl of 1 s is enough.'] },
])(
  'advice() judges a ttl by the hold times only without renewal (renew: $renew)',
  async ({ renew, says }) => {
    stoppedClock();
    await using holdfast = Holdfast.inMemory({ ttlMs: 1_000, renew });
    await holdfast.lock('a').use(() => {});
    expect(holdfast.advice()[0]?.text.slice(1)).toEqual(says);
  },
);

test('advice() reports a renewed lease that the server has lost', async () => {
  await using holdfast = Holdfast.inMemory();
  const lease = await holdfast.lock('a').acquire();
  await holdfast.lock('a').forceRelease(lease.fencingToken);
  await lease.renew();
  expect(holdfast.advice()[0]?.text).toContainEqual(expect.stringMatching(/^1 lease was lost on the server/));
});

const WAITS: Record<string, (holdfast: Holdfast, signal: AbortSignal) => Promise<unknown>> = {
  lock: (holdfast, signal) => holdfast.lock('busy').acquire({ signal }),
  localTurns: (holdfast, signal) => holdfast.lock('busy', { localTurns: true }).acquire({ signal }),
  semaphore: (holdfast, signal) => holdfast.semaphore('seats', { limit: 1 }).acquire({ signal }),
  readWrite: (holdfast, signal) => holdfast.readWrite('page').read.acquire({ signal }),
  all: (holdfast, signal) => holdfast.all(['busy', 'free']).acquire({ signal }),
  singleFlight: (holdfast, signal) => holdfast.singleFlight('busy', () => 1, { signal }),
};

test.each(Object.entries(WAITS))("a signal's deadline counts as a timeout of %s", async (_, wait) => {
  await using holder = await open(server.port);
  await using here = await open(server.port);
  await holder.holdfast.lock('busy').acquire();
  await holder.holdfast.semaphore('seats', { limit: 1 }).acquire();
  await holder.holdfast.readWrite('page').write.acquire();
  const deadline = AbortSignal.timeout(0);
  await eventually(() => deadline.aborted);
  const isQueued = async () => (await allKeys(server)).some((key) => /:(queue|waiters|turns):/.test(key));
  for (const reason of [undefined, null, deadline.reason]) {
    const controller = new AbortController();
    const waiting = wait(here.holdfast, controller.signal).catch(() => {});
    await eventually(isQueued);
    // This reply comes after the one that begins the wait.
    await here.holdfast.inspect('free');
    // The wait of a flight ends after its caller has left.
    const ended = new Promise((resolve) => here.holdfast.on('waited', resolve));
    controller.abort(reason);
    await Promise.all([waiting, ended]);
    await eventually(async () => !(await isQueued()));
  }
  const [advice] = here.holdfast.advice().filter(({ waits }) => waits > 0);
  expect(advice).toMatchObject({ waits: 3, timeouts: 1 });
  expect(advice?.suggests).toEqual({});
  expect(advice?.text.join(' ')).toContain('shorten the hold, split the lock, or set maxWaiters');
});

test('a long-running process publishes its hold times in a small expiring key', async () => {
  await using here = await open(server.port);
  const summaries = async () => (await allKeys(server)).filter((key) => key.endsWith(':holds'));
  await here.holdfast.lock('order:1').use(() => {});
  expect(await summaries()).toEqual([]);
  ageBy(11_000);
  await here.holdfast.lock('order:2').use(() => {});
  const [key = ''] = await eventually(async () => ((await summaries()).length > 0 ? summaries() : undefined));
  expect(key).toMatch(/^holdfast:process:[\w-]{12}:holds$/);
  expect(Number(await server.command('PTTL', key))).toBeGreaterThan(0);
  const text = String(await server.command('GET', key));
  expect(text.length).toBeLessThan(1_000);
  expect(adviceFrom([text, text], 'order:3')).toMatchObject([{ template: 'order:*', holds: 4 }]);
  const later = text.replace('"format":1', '"format":2');
  const broken = ['nonsense', 'null', null, text.replace('"order:*"', '1'), later];
  expect(adviceFrom([...broken, '{"format":1,"groups":[null]}'])).toEqual([]);
});

test('missing permission for the hold times key causes no error or warning', async () => {
  const client = { username: 'narrow', password: 'secret' };
  await using here = await open(server.port, { client });
  const warned: string[] = [];
  here.holdfast.on('warning', ({ code }) => warned.push(code));
  ageBy(11_000);
  for (let i = 0; i < 3; i++) await here.holdfast.lock(`order:${i}`).use(() => {});
  await here.holdfast.close();
  expect(warned).toEqual([]);
  expect(await allKeys(server)).not.toContainEqual(expect.stringContaining('process'));
});

test('warns once if leases without renewal are released just before they expire', async () => {
  vi.useFakeTimers();
  const holdfast = Holdfast.inMemory({ ttlMs: 1_000, renew: false });
  const warned: string[] = [];
  holdfast.on('warning', ({ code, message }) => warned.push(`${code} ${message}`));
  for (const heldMs of [100, 900, 850, 500, 950, 900, 900]) {
    const lease = await holdfast.lock(`job:${heldMs}`).acquire();
    await vi.advanceTimersByTimeAsync(heldMs);
    await lease.release();
  }
  vi.useRealTimers();
  expect(warned).toEqual([expect.stringMatching(/^HOLDFAST_CLOSE_TO_TTL "job:\*".*ttlMs of 1000.*950 ms/)]);
  await holdfast.close();
});

test('a part that all() gives back unused is no hold, and its release says so', async () => {
  await using holdfast = Holdfast.inMemory();
  const unused: unknown[] = [];
  holdfast.on('released', (event) => event.name === 'tenant' && unused.push(event.unused));
  const total = holdfast.semaphore('total', { limit: 2 });
  const both = holdfast.all([holdfast.semaphore('tenant', { limit: 1 }), total]);
  await total.use(() => total.use(() => both.tryUse(() => {})));
  await both.use(() => {});
  await (await both.acquire()).release();
  expect(unused).toEqual([true, undefined, undefined]);
  expect(holdfast.advice().find(({ template }) => template === 'tenant')?.holds).toBe(2);
});

test('the first hold of each part of a slow job is published at once, and further ones are not', async () => {
  await using instance = await open(server.port, { ttlMs: 600_000 });
  const published = async () => {
    const keys = (await allKeys(server)).filter((key) => key.endsWith(':holds'));
    const advice = adviceFrom(await Promise.all(keys.map((key) => server.command('GET', key))));
    return advice.map(({ template, holds }) => `${template} ${holds}`).sort();
  };
  const parts = ['tenant:7', 'total'].map((name) => instance.holdfast.semaphore(name, { limit: 2 }));
  const jobs = [await instance.holdfast.all(parts).acquire(), await instance.holdfast.all(parts).acquire()];
  ageBy(30_000);
  for (const job of jobs) await job.release();
  await expect.poll(published, { timeout: 20_000 }).toEqual(['tenant:* 1', 'total 1']);
});
