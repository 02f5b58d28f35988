/** The rules of docs/start/timeouts.md, with the values of its table, on both sides of each edge. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { inVirtualTime, sleep } from './distant.ts';

const PAGE = readFileSync(new URL('../../../../docs/start/timeouts.md', import.meta.url), 'utf8');

/** One column of "Values to copy". An empty cell is 0, or the default where that is not 0. */
function column(index: number) {
  const cell = (option: string) => {
    const row = PAGE.split('\n').find((line) => line.startsWith(`| \`${option}\``));
    return Number(row?.split('|')[index + 2]?.replace(/[`_]/g, ''));
  };
  return {
    limits: {
      ttlMs: cell('ttlMs') || 10_000,
      maxHoldMs: cell('maxHoldMs'),
      cooldownMs: cell('cooldownMs') || undefined,
    },
    cooldownMs: cell('cooldownMs'),
    waitMs: cell('waitMs'),
    minHoldMs: cell('minHoldMs'),
    graceMs: cell('graceMs') || 25_000,
  };
}
const [REQUEST, JOB, CRON, PAYMENT] = [column(0), column(1), column(2), column(3)];
/** The default for all of these values. */
const COOLDOWN_MS = 5_000;

const outcomeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'done',
    (error: Error) => error.name,
  );

describe('ttlMs', () => {
  const { ttlMs } = JOB.limits;
  /** A stall is worst if it begins just before a renewal. */
  const beforeRenewalMs = ttlMs / 3 - 10;
  const EDGES = [
    { times: 2, outcome: 'done' },
    { times: 1.5, outcome: 'LeaseLostError' },
  ];

  test.for(EDGES)('of $times times an outage: $outcome', ({ times, outcome }) =>
    inVirtualTime(async (open) => {
      const { holdfast, refuse } = open({ roundTripMs: 2 });
      const call = holdfast.lock('a', JOB.limits).use(async () => {
        await sleep(beforeRenewalMs);
        refuse(ttlMs / times);
        await sleep(ttlMs);
      });
      expect(await outcomeOf(call)).toBe(outcome);
    }),
  );

  test.for(EDGES)('of $times times a blocked event loop: $outcome', ({ times, outcome }) =>
    inVirtualTime(async (open) => {
      const { holdfast, block } = open({ roundTripMs: 2 });
      const call = holdfast.lock('a', JOB.limits).use(async () => {
        await sleep(beforeRenewalMs);
        block(ttlMs / times);
        await sleep(ttlMs);
      });
      expect(await outcomeOf(call)).toBe(outcome);
    }),
  );
});

describe('a maxHoldMs below the TTL', () => {
  const limits = { ...REQUEST.limits, ttlMs: 30_000 };

  test('is never renewed', () =>
    inVirtualTime(async (open) => {
      const { holdfast } = open();
      let renewals = 0;
      holdfast.on('renewed', () => renewals++);
      await holdfast.lock('a', limits).use(() => sleep(limits.maxHoldMs - 100));
      expect(renewals).toBe(0);
    }));

  test.for([0, 6_000])(
    'blocks the lock for a little longer after a crash, plus a cooldown of %i',
    (cooldownMs) =>
      inVirtualTime(async (open) => {
        const crashed = open();
        await crashed.holdfast.lock('a', { ...limits, cooldownMs }).acquire();
        crashed.cut();
        const next = open().holdfast.lock('a', { ...limits, cooldownMs });
        await sleep(limits.maxHoldMs + cooldownMs);
        expect(await next.tryAcquire()).toBeUndefined();
        await sleep(limits.maxHoldMs / 8);
        expect(await next.tryAcquire()).toBeDefined();
      }),
  );

  test('is the first that a holder hears of a forced release', () =>
    inVirtualTime(async (open) => {
      const lease = await open().holdfast.lock('a', limits).acquire();
      await open().holdfast.lock('a').forceRelease(lease.fencingToken);
      await once(lease.signal, 'abort');
      expect(lease.lost?.reason).toBe('max-hold');
    }));
});

describe('a request while Redis does not respond', () => {
  const options = { ...REQUEST.limits, waitMs: REQUEST.waitMs };

  test.for([
    { maxOutageMs: undefined, tookMs: 3_000 },
    { maxOutageMs: 500, tookMs: 500 },
  ])(
    'gets its result $tookMs ms after the work, with a maxOutageMs of $maxOutageMs',
    ({ maxOutageMs, tookMs }) =>
      inVirtualTime(async (open) => {
        const { holdfast, cut } = open();
        const endedAt = await holdfast.lock('a', { ...options, maxOutageMs }).use(async () => {
          cut();
          await sleep(1_000);
          return performance.now();
        });
        expect(performance.now() - endedAt).toBeCloseTo(tookMs, -2);
      }),
  );

  test('stops waiting for the lock after maxOutageMs', () =>
    inVirtualTime(async (open) => {
      const { holdfast, cut } = open();
      cut();
      const startedAt = performance.now();
      const lock = holdfast.lock('a', { ...options, maxOutageMs: 500 });
      expect(await outcomeOf(lock.acquire())).toBe('ConnectionError');
      expect((performance.now() - startedAt) / 500).toBeCloseTo(1, 0);
    }));
});

describe('waitMs', () => {
  const { limits } = PAYMENT;

  test.for([
    { waitMs: PAYMENT.waitMs, outcome: 'done' },
    { waitMs: limits.ttlMs + PAYMENT.cooldownMs - 100, outcome: 'AcquireTimeoutError' },
  ])('of $waitMs behind a crashed payment: $outcome', ({ waitMs, outcome }) =>
    inVirtualTime(async (open) => {
      const crashed = open();
      await crashed.holdfast.lock('a', limits).acquire();
      crashed.cut();
      const next = open().holdfast.lock('a', limits);
      expect(await outcomeOf(next.acquire({ waitMs }))).toBe(outcome);
    }),
  );

  test.for([
    { waitMs: 60_000 + 3_000, outcome: 'done' },
    { waitMs: CRON.limits.ttlMs + 3_000, outcome: 'AcquireTimeoutError' },
  ])('of $waitMs behind a crashed job with a minHoldMs of a minute: $outcome', ({ waitMs, outcome }) =>
    inVirtualTime(async (open) => {
      const options = { ...CRON.limits, minHoldMs: 60_000 };
      const crashed = open();
      await crashed.holdfast.lock('a', options).acquire();
      crashed.cut();
      const next = open().holdfast.lock('a', options);
      expect(await outcomeOf(next.acquire({ waitMs }))).toBe(outcome);
    }),
  );

  test.for([
    { waitMs: 17_000, outcome: 'done' },
    { waitMs: 14_900, outcome: 'ConnectionError' },
  ])('of $waitMs in an outage of 15 s: $outcome', ({ waitMs, outcome }) =>
    inVirtualTime(async (open) => {
      const { holdfast, refuse } = open();
      refuse(15_000);
      const call = outcomeOf(holdfast.lock('a', JOB.limits).acquire({ waitMs }));
      expect(await call).toBe(outcome);
    }),
  );

  test.for([
    { waitMs: 5_001, outcome: 'done' },
    { waitMs: 4_800, outcome: 'AcquireTimeoutError' },
  ])('of $waitMs for a singleFlight with a maxHoldMs of 5 s: $outcome', ({ waitMs, outcome }) =>
    inVirtualTime(async (open) => {
      const call = open().holdfast.singleFlight('a', () => sleep(4_900), { waitMs, maxHoldMs: 5_000 });
      expect(await outcomeOf(call)).toBe(outcome);
    }),
  );
});

test.for([
  { extraMs: COOLDOWN_MS - 100, overlaps: false },
  { extraMs: COOLDOWN_MS + 100, overlaps: true },
])('work that takes maxHoldMs + $extraMs overlaps with the next holder: $overlaps', ({ extraMs, overlaps }) =>
  inVirtualTime(async (open) => {
    const lock = () => open({ waitMs: Infinity }).holdfast.lock('a', REQUEST.limits);
    let isWorking = true;
    // The function ends at the abort, but its request runs on.
    const work = ({ signal }: { signal: AbortSignal }) =>
      Promise.race([
        sleep(REQUEST.limits.maxHoldMs + extraMs).then(() => (isWorking = false)),
        once(signal, 'abort'),
      ]);
    const first = outcomeOf(lock().use(work));
    await sleep(10);
    expect(await lock().use(() => isWorking)).toBe(overlaps);
    await first;
  }),
);

test('the holder of a request hears of a forced release at its next renewal', () =>
  inVirtualTime(async (open) => {
    const lease = await open().holdfast.lock('a', REQUEST.limits).acquire();
    await open().holdfast.lock('a').forceRelease(lease.fencingToken);
    await sleep(REQUEST.limits.ttlMs / 2);
    expect(lease.lost?.reason).toBe('lost');
  }));

test('a function that ignores a maxHoldMs below the TTL keeps the lock for a ninth longer, and the cooldown', () =>
  inVirtualTime(async (open) => {
    const lock = open().holdfast.lock('a', { ...REQUEST.limits, ttlMs: 30_000 });
    const { maxHoldMs } = REQUEST.limits;
    const hung = outcomeOf(lock.use(() => sleep(2 * maxHoldMs)));
    await sleep(maxHoldMs + maxHoldMs / 9 + COOLDOWN_MS - 100);
    expect(await lock.tryAcquire()).toBeUndefined();
    await sleep(200);
    expect(await lock.tryAcquire()).toBeDefined();
    expect(await hung).toBe('LeaseLostError');
  }));

describe('minHoldMs', () => {
  const options = { ...CRON.limits, minHoldMs: CRON.minHoldMs };

  test.for([
    { when: 'the gap is shorter', startsMs: [0, 29_900, 60_000], ran: [true, false, true] },
    { when: 'the gap is longer', startsMs: [0, 30_100], ran: [true, true] },
    { when: 'a late run leaves enough of the period', startsMs: [29_900, 60_000], ran: [true, true] },
    { when: 'a late run leaves too little of it', startsMs: [30_100, 60_000], ran: [true, false] },
  ])('for a job that runs every minute, if $when', ({ startsMs, ran }) =>
    inVirtualTime(async (open) => {
      const runs = startsMs.map(async (ms) => {
        await sleep(ms);
        const lock = open().holdfast.lock('a', options);
        return (await lock.tryUse(() => {})).acquired;
      });
      expect(await Promise.all(runs)).toEqual(ran);
    }),
  );

  test('outlasts maxHoldMs', () =>
    inVirtualTime(async (open) => {
      const lock = open().holdfast.lock('a', { ...options, maxHoldMs: 1_000, cooldownMs: 0 });
      expect(await outcomeOf(lock.use(() => sleep(options.minHoldMs - 100)))).toBe('LeaseLostError');
      expect(await lock.tryAcquire()).toBeUndefined();
      await sleep(200);
      expect(await lock.tryAcquire()).toBeDefined();
    }));
});

test.for([
  { values: 'a background job', limits: JOB.limits, overlaps: false },
  { values: 'a cron job', limits: CRON.limits, overlaps: false },
  { values: 'a job without a cooldown', limits: { ...JOB.limits, cooldownMs: 0 }, overlaps: true },
])('with the values of $values, work that stops within 5 s overlaps: $overlaps', ({ limits, overlaps }) =>
  inVirtualTime(async (open) => {
    const cutOff = open();
    let isWorking = true;
    const first = cutOff.holdfast.lock('a', limits).use(async ({ signal }) => {
      cutOff.cut();
      await once(signal, 'abort');
      await sleep(5_000);
      isWorking = false;
    });
    const outcome = outcomeOf(first);
    await sleep(100);
    const next = open({ waitMs: Infinity }).holdfast.lock('a', limits);
    expect(await next.use(() => isWorking)).toBe(overlaps);
    expect(await outcome).toBe('LeaseLostError');
  }),
);

test('cooldownMs covers a request that is sent at the last moment of a lease', () =>
  inVirtualTime(async (open) => {
    const crashed = open();
    const lease = await crashed.holdfast.lock('a', PAYMENT.limits).acquire();
    crashed.cut();
    await sleep(lease.remainingMs() + PAYMENT.cooldownMs);
    const next = open().holdfast.lock('a', PAYMENT.limits);
    expect(await next.tryAcquire()).toBeUndefined();
    await sleep(200);
    expect(await next.tryAcquire()).toBeDefined();
  }));

test.for([
  { waitsInside: true, overlaps: false },
  { waitsInside: false, overlaps: true },
])(
  'a payment that times out, and waits inside: $waitsInside, overlaps: $overlaps',
  ({ waitsInside, overlaps }) =>
    inVirtualTime(async (open) => {
      const longestMs = PAYMENT.cooldownMs;
      const lock = () => open().holdfast.lock('a', { ...PAYMENT.limits, waitMs: PAYMENT.waitMs });
      let isCharging = true;
      const first = lock().use(async () => {
        // The request arrives just before the caller's timeout, and then takes as long as it can.
        void sleep(2 * longestMs - 100).then(() => (isCharging = false));
        await sleep(longestMs);
        if (waitsInside) await sleep(longestMs);
        throw new DOMException('no answer', 'TimeoutError');
      });
      const outcome = outcomeOf(first);
      await sleep(10);
      expect(await lock().use(() => isCharging)).toBe(overlaps);
      expect(await outcome).toBe('TimeoutError');
    }),
);

test.for(Object.entries({ request: REQUEST, payment: PAYMENT }))(
  'the graceMs of a %s covers a wait and a hold',
  ([, { waitMs, limits, graceMs }]) => {
    expect(graceMs).toBeGreaterThan(waitMs + limits.maxHoldMs);
    expect(graceMs).toBeGreaterThan(2 * waitMs);
  },
);
