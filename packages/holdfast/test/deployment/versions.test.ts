import { expect, test } from 'vitest';
import { RELEASES } from '../../../testkit/src/index.ts';
import { isBefore } from './support/versions.ts';

test.each([
  ['1.2.0', '1.10.0', true],
  ['1.10.0', '1.2.0', false],
  ['1.2.0', '1.2.0', false],
])('%s is before %s: %s', (version, other, expected) => {
  expect(isBefore(version, other)).toBe(expected);
});

test('RELEASES is in ascending order, so its last entry is the last release', () => {
  const versions = Object.keys(RELEASES);
  expect(versions).toEqual(versions.toSorted((a, b) => (isBefore(a, b) ? -1 : 1)));
});
