/** A finished lease retains no memory. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import { Holdfast } from '../../../src/index.ts';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

test('rounds that start each other inside `use` keep no lease of earlier rounds', async () => {
  await using holdfast = Holdfast.inMemory();
  const lock = holdfast.lock('round');
  const signals: WeakRef<AbortSignal>[] = [];
  // What the last round leaves running.
  const timer = await new Promise<NodeJS.Timeout>((resolve) => {
    const round = () =>
      lock.use(({ signal }) => {
        if (signals.push(new WeakRef(signal)) < 50) setImmediate(round);
        else resolve(setTimeout(() => {}, 60_000));
      });
    round();
  });
  await eventually(() => {
    collectGarbage();
    return signals.filter((one) => one.deref() !== undefined).length < 5;
  });
  clearTimeout(timer);
});

test('nested acquires leak nothing on a long-lived signal', async () => {
  await using holdfast = Holdfast.inMemory();
  const { signal } = new AbortController();
  const inner = holdfast.lock('inner');
  const several = holdfast.all(['a', holdfast.semaphore('b', { limit: 3 })]);
  const work = async (_: unknown, i: number) => {
    await holdfast.lock(`outer ${i}`).use(() => inner.use(() => {}, { signal }));
    await several.use(() => {}, { signal });
  };
  await Promise.all(Array.from({ length: 20 }, work));
  expect(dependants(signal)).toBe(0);
});

test('waits leak nothing after their instance is closed', async () => {
  const heapUsed = () => {
    collectGarbage();
    return process.memoryUsage().heapUsed;
  };
  const holdfast = Holdfast.inMemory();
  const wait = async (i: number) => {
    const lock = holdfast.lock(`${i} ${'x'.repeat(500)}`);
    const held = await lock.acquire();
    const waiting = lock.acquire();
    await new Promise(setImmediate);
    await held.release();
    await (await waiting).release();
  };
  await Promise.all(Array.from({ length: 1_000 }, (_, i) => wait(i)));
  const before = heapUsed();
  await holdfast.close();
  await eventually(() => before - heapUsed() > 500_000);
  expect(() => holdfast.lock('after')).not.toThrow();
});

/** The number of signals that `AbortSignal.any` has derived from this one. */
function dependants(signal: AbortSignal): number {
  const sets = Object.getOwnPropertySymbols(signal).filter((one) => /dependant/i.test(String(one)));
  return sets.reduce((sum, one) => sum + (Reflect.get(signal, one)?.size ?? 0), 0);
}
