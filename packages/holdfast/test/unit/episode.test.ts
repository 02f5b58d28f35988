import { expect, it } from 'vitest';
import { Episode } from '../../src/acquire/flow/episode.ts';

it('warns once of a server that catches up only for moments', () => {
  const episode = new Episode();
  const warnings = [0, 3_000, 6_000, 9_000].map((at) => {
    episode.fellBehind(at);
    return episode.continues(at + 2_000);
  });
  expect(warnings).toEqual([false, true, false, false]);
});
