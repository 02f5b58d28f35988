import { expect, it } from 'vitest';
import { LAST_RELEASE, RELEASES } from '../../testkit/src/index.ts';
import { releasesFor } from '../src/scenarios/versions.ts';

const chosen = Array.from({ length: 200 }, (_, seed) => releasesFor(seed));

it('always runs three releases, among them the oldest and the last', () => {
  for (const versions of chosen) {
    expect(versions).toEqual(['0.1.0', expect.any(String), LAST_RELEASE]);
    expect(new Set(versions).size).toBe(3);
  }
});

it('runs each release with some seed', () => {
  expect(new Set(chosen.flat())).toEqual(new Set(Object.keys(RELEASES)));
});
