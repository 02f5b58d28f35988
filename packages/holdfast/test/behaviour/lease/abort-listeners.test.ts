/** Whoever listens to a signal that has not aborted yet is told when it does. */
import { getEventListeners } from 'node:events';
import { expect, test, vi } from 'vitest';
import { anySignal, type Holdfast } from '../../../src/index.ts';
import { useForStream } from '../../../src/integrations/http/index.ts';
import { controlled, serversForFile, stoppedClock, TTL, VALID } from '../support/controlled.ts';
import { freshName } from '../support/server.ts';

const server = serversForFile();

type Work = (lease: { readonly signal: AbortSignal }) => void;
const setOf = (holdfast: Holdfast) => holdfast.all([freshName(), freshName()]);
const calls: Record<string, (holdfast: Holdfast, work: Work) => Promise<unknown>> = {
  'a lock': (one, work) => one.lock(freshName()).use(work),
  'a semaphore': (one, work) => one.semaphore(freshName(), { limit: 1 }).use(work),
  'a read-write lock': (one, work) => one.readWrite(freshName()).write.use(work),
  'all()': (one, work) => setOf(one).use(work),
  'transact()': (one, work) => one.lock(freshName()).transact([], (_, tx) => work(tx)),
  'all().transact()': (one, work) => setOf(one).transact([], (_, tx) => work(tx)),
  'singleFlight()': (one, work) => one.singleFlight(freshName(), work),
  'useForStream()': (one, work) => useForStream(setOf(one), work),
  'anySignal()': (one, work) =>
    setOf(one).use(({ signal }) => work({ signal: anySignal([new AbortController().signal, signal]) })),
  'lead()': (one, work) => {
    const stop = new AbortController();
    const once: Work = (term) => {
      work(term);
      stop.abort();
    };
    return one.lead(freshName(), once, { signal: stop.signal });
  },
};

test.each(Object.entries(calls))(
  '%s reports a lease that expires between the check of its signal and addEventListener()',
  async (_, call) => {
    const clock = stoppedClock();
    const { holdfast } = await controlled(server());
    const seen: unknown[] = [];
    await Promise.allSettled([
      call(holdfast, ({ signal }) => {
        seen.push(signal.aborted);
        clock.block(VALID);
        signal.addEventListener('abort', () => seen.push(signal.reason.reason));
        clock.advance(TTL);
      }),
    ]);
    expect(seen).toEqual([false, 'expired']);
  },
);

test.each(['release', Symbol.asyncDispose] as const)(
  'after %s, a set no longer listens to the reentrant lock around it, but a later set does',
  async (end) => {
    const clock = stoppedClock();
    const { holdfast } = await controlled(server());
    const lock = holdfast.lock(freshName(), { reentrant: true });
    const outer = await lock.acquire();
    const inner = () => holdfast.all([lock]).acquire({ within: outer });
    const first = await inner();
    expect(first.signal.aborted).toBe(false);
    await first[end]();
    expect(getEventListeners(outer.signal, 'abort')).toEqual([]);

    const listener = vi.fn();
    (await inner()).signal.addEventListener('abort', listener);
    await first[end]();
    clock.block(VALID);
    expect([outer.isHeld, listener.mock.calls.length]).toEqual([false, 1]);
  },
);

test('a signal still cancels a wait after another of its callers has released a lost lease', async () => {
  const clock = stoppedClock();
  const { holdfast, idle } = await controlled(server());
  const shutdown = new AbortController();
  const { signal } = shutdown;
  // Only a holder that has waited keeps watching its caller's signal.
  const contended = holdfast.lock(freshName());
  const blocker = await contended.acquire();
  const waiting = contended.acquire({ signal });
  await idle();
  await blocker.release();
  const lost = await waiting;
  clock.block(VALID);
  expect(lost.isHeld).toBe(false);

  const taken = holdfast.lock(freshName());
  await taken.acquire();
  const rejected = vi.fn();
  taken.acquire({ signal }).catch(rejected);
  await lost.release();
  shutdown.abort();
  await idle();
  expect(rejected).toHaveBeenCalledWith(signal.reason);
});
