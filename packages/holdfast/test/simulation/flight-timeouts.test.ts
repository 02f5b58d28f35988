/** Whom a caller of `singleFlight` blames when its wait ends between two requests. In virtual time. */
import { expect, test } from 'vitest';
import { inVirtualTime, sleep } from './distant.ts';

const outcomeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'result',
    ({ name }: Error) => name,
  );

test('callers that have waited for a forgotten run, and need another, do not blame the server', () =>
  inVirtualTime(async (open) => {
    const [{ holdfast }, other] = [open({ roundTripMs: 40 }), open().holdfast];
    let isRunning = true;
    void holdfast.singleFlight('price', () => sleep(1_000)).then(() => (isRunning = false));
    await sleep(400);
    await other.forget('price');
    const calls: Promise<string>[] = [];
    for (; isRunning; await sleep(5))
      calls.push(outcomeOf(holdfast.singleFlight('price', () => 1, { waitMs: 500 })));
    expect(new Set(await Promise.all(calls))).toEqual(new Set(['AcquireTimeoutError', 'result']));
  }));

test.each([
  { waitMs: 20, outcome: 'ConnectionError' },
  { waitMs: 60, outcome: 'AcquireTimeoutError' },
  { waitMs: 100, outcome: 'AcquireTimeoutError' },
])('a wait of $waitMs ms, 40 ms from the server, ends with $outcome', ({ waitMs, outcome }) =>
  inVirtualTime(async (open) => {
    const { holdfast } = open({ roundTripMs: 40 });
    await holdfast.singleFlight('warm', () => 1);
    expect(await outcomeOf(holdfast.singleFlight('price', () => 1, { waitMs }))).toBe(outcome);
  }),
);

test('a server that stops replying after the first read is reported', () =>
  inVirtualTime(async (open) => {
    const { holdfast, cut } = open({ roundTripMs: 40 });
    await holdfast.singleFlight('warm', () => 1);
    const call = outcomeOf(holdfast.singleFlight('price', () => 1, { waitMs: 1_000 }));
    await sleep(20);
    cut();
    expect(await call).toBe('ConnectionError');
  }));
