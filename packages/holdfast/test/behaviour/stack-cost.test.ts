/** A timeout captures its stack once, and that stack has as many of the caller's frames as the limit allows. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Holdfast } from '../../src/index.ts';
import { USABLES } from '../simulation/usables.ts';

async function nested(depth: number, call: () => Promise<unknown>): Promise<void> {
  await (depth === 0 ? call() : nested(depth - 1, call));
}

describe.each(USABLES)('a timeout of %s', (_, of) => {
  async function stackWithLimit(limit: number): Promise<string> {
    const { stackTraceLimit } = Error;
    onTestFinished(() => void Object.assign(Error, { stackTraceLimit }));
    await using holdfast = Holdfast.inMemory();
    await of(holdfast).acquire();
    Error.stackTraceLimit = limit;
    const error = await nested(20, () => of(holdfast).use(() => {}, { waitMs: 5 })).catch((reason) => reason);
    expect([error.name, Error.stackTraceLimit]).toEqual(['AcquireTimeoutError', limit]);
    return error.stack;
  }

  test("is captured once for each error, and keeps the caller's frames", async () => {
    const capture = vi.spyOn(Error, 'captureStackTrace');
    onTestFinished(() => capture.mockRestore());
    const stack = await stackWithLimit(10);
    const errors = capture.mock.calls.map(([error]) => error);
    expect(new Set(errors).size).toBe(errors.length);
    // The others may be `use` and up to three of the event loop.
    expect(stack.match(/nested/g)?.length).toBeGreaterThanOrEqual(6);
  });

  test('has no frames if the program has turned them off', async () => {
    expect(await stackWithLimit(0)).not.toContain('\n    at ');
  });
});
