/** `within: []` makes a call independent of the code around it. An error that follows from that says so. */
import { describe, expect, test } from 'vitest';
import type { AcquireOptions, Holdfast } from '../../src/index.ts';
import { inMemory } from './in-memory.ts';
import { USABLES } from './usables.ts';

type Use = (one: Holdfast, fn: () => unknown, options?: AcquireOptions) => Promise<unknown>;
const CALLS: [string, Use][] = [
  ...USABLES.map(([what, of]): [string, Use] => [what, (one, fn, options) => of(one).use(fn, options)]),
  ['singleFlight', (one, fn, options) => one.singleFlight('job', fn, options)],
];

describe.each(CALLS)('%s', (_, use) => {
  const inner = (one: Holdfast, waitMs = 500) => use(one, () => {}, { within: [], waitMs }).catch(String);

  test.each([0, 500])('names the option after %i ms behind its own enclosing lease', (waitMs) =>
    inMemory(async (open) => {
      const holdfast = open();
      const text = await use(holdfast, () => inner(holdfast, waitMs));
      expect(String(text).split('within: []')).toEqual([
        expect.stringMatching(/^AcquireTimeout/),
        expect.any(String),
      ]);
    }),
  );

  test.each(['before', 'during'])('names the option if a drain begins %s the call', (when) =>
    inMemory(async (open) => {
      const holdfast = open();
      const text = await holdfast.lock('outer').use(() => {
        const early = when === 'during' ? inner(holdfast) : undefined;
        void holdfast.close({ drainMs: 5_000 });
        return early ?? inner(holdfast);
      });
      expect(text).toMatch(/^ClosedError.*within: \[\]/);
    }),
  );

  test('does not blame the option for another holder', () =>
    inMemory(async (open) => {
      const holdfast = open();
      const text = await use(open(), () => holdfast.lock('outer').use(() => inner(holdfast)));
      expect(text).toMatch(/^AcquireTimeoutError(?!.*within:)/);
    }));
});
