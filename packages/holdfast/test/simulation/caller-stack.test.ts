/** Error trackers group by the stack, so it has to contain the function that awaited the call. */
import { describe, expect, test } from 'vitest';
import { ConnectionError, type Holdfast } from '../../src/index.ts';
import { inVirtualTime, sleep } from './distant.ts';
import { USABLES } from './usables.ts';

async function placeOrder(call: () => Promise<unknown>): Promise<void> {
  await call();
}

async function expectCallerIn(name: string, call: () => Promise<unknown>): Promise<void> {
  const error = await placeOrder(call).catch((reason) => reason);
  expect(error.stack).toContain(`${name}: ${error.message}`);
  expect(error.stack).toContain('placeOrder');
}

const idle = () => {};
const slow = () => sleep(500);

describe.each(USABLES)('%s', (_, of) => {
  test('names the caller of a wait that fails', () =>
    inVirtualTime(async (open) => {
      const { holdfast } = open();
      const job = of(holdfast);
      const within = await job.acquire();
      await expectCallerIn('AcquireTimeoutError', () => job.acquire({ waitMs: 100 }));
      await expectCallerIn('AcquireTimeoutError', () => job.use(idle, { waitMs: 100 }));
      await expectCallerIn('DeadlockError', () => job.use(idle, { within }));
      await expectCallerIn('RangeError', () => job.tryUse(idle, { ttlMs: -1 }));
      const waiting = expectCallerIn('ClosedError', () => job.use(idle));
      await sleep(50);
      await expectCallerIn('QueueFullError', () => job.use(idle, { maxWaiters: 1 }));
      await Promise.all([holdfast.close(), waiting]);
    }));

  test('names the caller in an outage', () =>
    inVirtualTime(async (open) => {
      const { holdfast, cut } = open();
      const job = of(holdfast);
      const lease = await job.acquire();
      cut();
      await expectCallerIn('ConnectionError', () => lease.release());
      await expectCallerIn('ConnectionError', () => lease.release());
      await expectCallerIn('ConnectionError', () => job.tryAcquire());
      await expectCallerIn('ConnectionError', () => job.use(idle, { maxOutageMs: 100 }));
    }));

  test('names the caller whose lease was lost, also if its function throws the reason', () =>
    inVirtualTime(async (open) => {
      const job = of(open().holdfast);
      await expectCallerIn('LeaseLostError', () => job.tryUse(slow, { maxHoldMs: 100 }));
      await expectCallerIn('LeaseLostError', () =>
        job.use(({ signal }) => slow().then(() => signal.throwIfAborted()), { maxHoldMs: 100 }),
      );
    }));

  test("leaves the function's error and the signal's reason alone", () =>
    inVirtualTime(async (open) => {
      const job = of(open().holdfast);
      const own = new ConnectionError('made by the user', undefined);
      const { stack } = own;
      await expect(job.use(() => Promise.reject(own))).rejects.toBe(own);
      await job.acquire();
      const abort = new AbortController();
      setTimeout(() => abort.abort(own), 100);
      await expect(job.use(idle, { signal: abort.signal })).rejects.toBe(own);
      expect(own.stack).toBe(stack);
    }));
});

test.each<[string, (holdfast: Holdfast) => Promise<unknown>]>([
  ['inspect', (one) => one.inspect('a')],
  ['inspect of a semaphore', (one) => one.semaphore('a').inspect()],
  ['inspect of a read-write lock', (one) => one.readWrite('a').inspect()],
  ['setLimit', (one) => one.semaphore('a').setLimit(2)],
  ['forceRelease', (one) => one.lock('a').forceRelease()],
  ['forget', (one) => one.forget('a')],
  ['singleFlight', (one) => one.singleFlight('a', idle)],
  ['transact', (one) => one.lock('a').transact([], idle)],
])('%s names its caller', (_, call) =>
  inVirtualTime(async (open) => {
    const { holdfast, cut } = open();
    cut();
    await expectCallerIn('ConnectionError', () => call(holdfast));
  }),
);

test('the calls of a lease name their caller', () =>
  inVirtualTime(async (open) => {
    const { holdfast, cut } = open({ ttlMs: 60_000, waitMs: 100 });
    const lock = holdfast.lock('a');
    await expectCallerIn('LeaseLostError', () => lock.transact([], slow, { maxHoldMs: 100 }));
    const lease = await lock.acquire();
    const reader = await holdfast.readWrite('b').upgradeable.acquire();
    const text = (await holdfast.lock('c').acquire()).detach();
    cut();
    await expectCallerIn('ConnectionError', () => lease.guard([['SET', 'k', 1]]));
    await expectCallerIn('ConnectionError', () => reader.upgrade());
    await expectCallerIn('ConnectionError', () => reader.downgrade());
    await expectCallerIn('ConnectionError', () => holdfast.adopt(text));
  }));

test('callers that one failure rejects each get their own stack', () =>
  inVirtualTime(async (open) => {
    const { holdfast, cut } = open({ maxOutageMs: 100 });
    cut();
    const call = () => holdfast.singleFlight('a', idle);
    async function sendInvoice() {
      await call();
    }
    const errors = await Promise.all([placeOrder(call), sendInvoice()].map((one) => one.catch((e) => e)));
    expect(errors.map(({ stack }) => stack.match(/placeOrder|sendInvoice/g))).toEqual([
      ['placeOrder'],
      ['sendInvoice'],
    ]);
    expect(errors[1]).toEqual(errors[0]);
  }));
