/**
 * Thousands of small crowds in virtual time: the library as it is, with its own scripts, on a model of a server behind a network that is slow, silent
 * and broken, in processes that are stopped and killed. Each is drawn from a seed: `HOLDFAST_SEED=123` runs that one alone, `HOLDFAST_SEEDS=5000` so many.
 */
import { beforeAll, describe, expect, test, vi } from 'vitest';
import { scripts } from '../../src/lua/generated-all.ts';
import { extendedUnless } from '../suites/tiers.ts';
import { CONTESTS, type Kind } from './contest.ts';
import { type Library, simulate } from './world.ts';

// The library takes the real one, whatever is in its place; here that is the virtual one.
vi.mock('node:timers', () => ({ setImmediate: (run: () => void) => setImmediate(run) }));

const PROCESSES = 3;
const { HOLDFAST_SEED, HOLDFAST_SEEDS } = process.env;
const SEEDS = HOLDFAST_SEEDS === undefined ? undefined : Number(HOLDFAST_SEEDS);
const CONTROL_SEEDS = 30;

const libraries: Library[] = [];
beforeAll(async () => {
  for (let i = 0; i < PROCESSES; i++) {
    vi.resetModules();
    libraries.push(await import('../../src/index.ts'));
  }
});

for (const kind of Object.keys(CONTESTS) as Kind[])
  describe(`a ${kind}`, extendedUnless(kind === 'lock'), () => {
    const seeds = SEEDS ?? (kind === 'semaphore over three servers' ? 10 : 30);

    test('keeps its promises in every crowd', { timeout: 60_000 + 5_000 * seeds }, async () => {
      const first = HOLDFAST_SEED === undefined ? 1 : Number(HOLDFAST_SEED);
      const last = HOLDFAST_SEED === undefined ? seeds : first;
      const found: string[] = [];
      let grants = 0;
      for (let seed = first; seed <= last && found.length < 5; seed++) {
        const run = await simulate(seed, kind, libraries);
        grants += run.grants;
        for (const violation of run.violations) found.push(`seed ${seed}: ${violation}`);
      }
      expect(found).toEqual([]);
      if (HOLDFAST_SEED === undefined) expect(grants).toBeGreaterThan(5 * seeds);
    });

    test.skipIf(HOLDFAST_SEED !== undefined)('with a wrong script does not', async () => {
      const [script, right, wrong] = CONTESTS[kind].control;
      expect(scripts[script].body, `the text to replace in ${script}`).toContain(right);
      let replaced = false;
      const edit = (body: string) => {
        replaced ||= body.includes(right);
        return body.replaceAll(right, wrong);
      };
      const found: string[] = [];
      for (let seed = 1; seed <= CONTROL_SEEDS && found.length === 0; seed++)
        found.push(...(await simulate(seed, kind, libraries, edit)).violations);
      expect(replaced, 'a wrong script ran').toBe(true);
      expect(found).not.toEqual([]);
    });
  });
