import { spawnSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { expect, test } from 'vitest';
import { CASES } from '../src/parts/features/cases/index.ts';
import { MANY_HELD } from '../src/parts/features/cases/many-held.ts';
import { onOneCore } from '../src/parts/features/one-core.ts';

test('each case has a name of its own, by which its worker finds it', () => {
  const names = [...CASES, ...MANY_HELD].map(({ name }) => name);
  expect(new Set(names).size).toBe(names.length);
});

const hasTaskset = spawnSync('taskset', ['--version']).status === 0;

test.runIf(hasTaskset)('the parts after the features get all cores again', () => {
  const cores = availableParallelism();
  {
    using _pinned = onOneCore();
    expect(availableParallelism()).toBe(1);
  }
  expect(availableParallelism()).toBe(cores);
});
