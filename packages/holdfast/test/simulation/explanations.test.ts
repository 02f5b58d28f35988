/** A failure names its cause and the setting to change, once. */
import { describe, expect, test, vi } from 'vitest';
import { Holdfast } from '../../src/index.ts';
import { recorded } from '../behaviour/support/events.ts';
import { inVirtualTime, sleep } from './distant.ts';
import { USABLES } from './usables.ts';

describe('a lost lease', () => {
  test('says for how long Redis was silent', () =>
    inVirtualTime(async (open) => {
      const { holdfast, cut } = open({ ttlMs: 3_000 });
      const lease = await holdfast.lock('job').acquire();
      await sleep(5_500);
      cut();
      await sleep(3_000);
      expect(lease.lost?.message).toMatch(/ttlMs: 3000.*Redis did not reply for 19\d\d ms/);
    }));

  test.each([
    ['before a renewal', 0, /ttlMs: 3000.*event loop was blocked.* 2000 ms/],
    ['while a renewal is in flight', 1_000, /event loop was blocked.* 1700 ms/],
  ])('says for how long the event loop was blocked %s', async (_, afterMs, message) => {
    vi.useFakeTimers();
    try {
      await using holdfast = Holdfast.inMemory({ ttlMs: 3_000 });
      const lease = await holdfast.lock('job').acquire();
      const endsAt = performance.now() + 3_000;
      vi.advanceTimersByTime(afterMs);
      using _clock = vi.spyOn(performance, 'now').mockReturnValue(endsAt);
      expect(lease.lost?.message).toMatch(message);
    } finally {
      vi.useRealTimers();
    }
  });

  test.each([
    [{ ttlMs: 500, renew: false }, /ttlMs: 500.*renewal is off/],
    [{ ttlMs: 60 }, /ttlMs: 60.*round trip took 4\d ms/],
    [{ maxHoldMs: 500 }, /ttlMs: 10000.*maxHoldMs is 500/],
  ])('names the setting in %j', (options, message) =>
    inVirtualTime(async (open) => {
      const lock = open({ roundTripMs: 40 }).holdfast.lock('job', options);
      await lock.use(() => {}, { ttlMs: 10_000 }); // loads the scripts
      await expect(lock.tryUse(() => sleep(1_000))).rejects.toThrow(message);
    }),
  );
});

describe.each(USABLES)('%s', (_, of) => {
  test('is named by a drain that waited in vain for its function', () =>
    inVirtualTime(async (open) => {
      const { holdfast } = open();
      const warnings = recorded(holdfast, 'warning');
      void of(holdfast).use(() => new Promise(() => {}), { maxHoldMs: 100 });
      void holdfast.lock('quick').use(() => sleep(700));
      await sleep(500);
      await holdfast.close({ drainMs: 1_000 });
      expect(warnings).toEqual([
        { code: 'HOLDFAST_STILL_RUNNING', message: expect.stringContaining('"job"') },
        { code: 'HOLDFAST_DRAIN_TIMEOUT', message: expect.stringContaining('"job"') },
      ]);
      expect(warnings[1]?.message).not.toContain('quick');
    }));

  test('says so if its grants expire on the way', () =>
    inVirtualTime(async (open) => {
      const { holdfast } = open({ roundTripMs: 40, ttlMs: 30 });
      const [job, warnings] = [of(holdfast), recorded(holdfast, 'warning')];
      const why = /lease of 30 ms expired during the round trip of \d+ ms; raise ttlMs/;
      const once = [{ code: 'HOLDFAST_TTL_TOO_SHORT', message: expect.stringMatching(why) }];
      await expect(job.tryAcquire()).rejects.toThrow(why);
      expect(warnings).toEqual(once);
      await expect(job.acquire({ waitMs: 0 })).rejects.toThrow(why);
      await expect(job.acquire({ waitMs: 1_000 })).rejects.toThrow(why);
      expect(warnings).toEqual(once);
    }));

  test('waits only maxOutageMs for the release after its function', () =>
    inVirtualTime(async (open) => {
      const { holdfast, cut } = open({ maxOutageMs: 500 });
      const endedAt = await of(holdfast).use(() => {
        cut();
        return performance.now();
      });
      expect(performance.now() - Number(endedAt)).toBeCloseTo(500, -2);
    }));
});

test('a warning listener may cancel the wait whose grant has expired', () =>
  inVirtualTime(async (open) => {
    const { holdfast, sent } = open({ roundTripMs: 40, ttlMs: 30, waitMs: Infinity });
    const abort = new AbortController();
    holdfast.on('warning', ({ code }) => abort.abort(code));
    await expect(holdfast.lock('job').acquire({ signal: abort.signal })).rejects.toBe(
      'HOLDFAST_TTL_TOO_SHORT',
    );
    await sleep(500);
    const count = sent.length;
    await sleep(500);
    expect(sent).toHaveLength(count);
  }));

test('a drain names ten locks at most, and none if it ends in time or is cut short', () =>
  inVirtualTime(async (open) => {
    const drain = async (drainMs: number, closesAgain = false) => {
      const { holdfast } = open();
      const warnings = recorded(holdfast, 'warning');
      const leases = await holdfast.all(Array.from({ length: 25 }, (_, i) => `job:${i}`)).acquire();
      const later = sleep(500).then<unknown>(() => (closesAgain ? holdfast.close() : leases.release()));
      await Promise.all([holdfast.close({ drainMs }), later]);
      return warnings.map(({ message }) => message);
    };
    expect(await drain(100)).toEqual([expect.stringContaining('and 15 more')]);
    expect(await drain(1_000)).toEqual([]);
    expect(await drain(1_000, true)).toEqual([]);
  }));

test('an outage gives one warning of each kind, and all events', () =>
  inVirtualTime(async (open) => {
    const { holdfast, cut } = open({ waitMs: 20_000 });
    const [warnings, released] = [recorded(holdfast, 'warning'), recorded(holdfast, 'released')];
    const calls = [1, 2, 3, 4, 5].flatMap((i) => [
      holdfast.lock(`job:${i}`).use(() => sleep(i * 1_000)),
      holdfast.singleFlight(`report:${i}`, () => sleep(i * 1_000)),
      holdfast.lock(`order:${i}`).use((lease) => sleep(1_000).then(() => lease.detach())),
      holdfast.lead(`shard:${i}`, () => sleep(11_000)),
    ]);
    await sleep(500);
    cut();
    await sleep(25_000);
    await Promise.all([holdfast.close(), ...calls]);
    expect(
      warnings
        .map(({ code }) => code)
        .filter((code) => code !== 'HOLDFAST_DEAD_CONNECTION')
        .sort(),
    ).toEqual([
      'HOLDFAST_DETACH_FAILED',
      'HOLDFAST_LEADERSHIP_LOST',
      'HOLDFAST_RELEASE_FAILED',
      'HOLDFAST_RESULT_NOT_SHARED',
      'HOLDFAST_STILL_TRYING',
    ]);
    expect(released.filter(({ outcome }) => outcome === 'unknown')).toHaveLength(15);
  }));

test('an unused semaphore has all its permits free, and a stored limit takes precedence', () =>
  inVirtualTime(async (open) => {
    const { holdfast } = open();
    const pool = holdfast.semaphore('pool', { limit: 5 });
    expect(await pool.inspect()).toMatchObject({ limit: undefined, free: 5 });
    expect(await holdfast.semaphore('pool').inspect()).toMatchObject({ free: 0 });
    await holdfast.semaphore('pool').setLimit(2);
    expect(await pool.inspect()).toMatchObject({ limit: 2, free: 2 });
  }));
