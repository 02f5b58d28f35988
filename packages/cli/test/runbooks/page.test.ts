/** The procedures take real time, so they run nightly. This notices a block that they would leave out. */
import { expect, test } from 'vitest';
import { BLOCKS, STEPS } from './page.ts';

test('every shell block of operating.md is a step of the runbook tests', () => {
  const counts = (sections: [string, readonly string[]][]) =>
    sections.filter(([, { length }]) => length > 0).map(([heading, { length }]) => [heading, length]);
  expect(counts([...BLOCKS])).toEqual(counts(Object.entries(STEPS)));
});
