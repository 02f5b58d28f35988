/**
 * @module-tag extended
 */
import { beforeAll, expect, test, vi } from 'vitest';
import { explore } from '../src/explore/explore.ts';
import { holdfastStep } from '../src/steps/8-holdfast.ts';
import { warmUp } from '../src/steps/warm-up.ts';
import { ownServer } from './own-server.ts';

// An exploration is thousands of runs, so its duration depends on the CPU time available.
vi.setConfig({ testTimeout: 300_000 });

const lab = ownServer();
beforeAll(() => warmUp(lab.own.own));

test.each(holdfastStep.scenarios)('$name: no failing interleaving', async (scenario) => {
  const found = await explore(scenario, lab.own, { maxOrders: 5_000, seed: 1 });
  expect(found).toMatchObject({ bad: 0, complete: scenario.maxOrders === undefined });
  expect(found.orders).toBeGreaterThan(5);
});

test('a free lock that was held before takes the fast path, one turn per command', async () => {
  const scenario = holdfastStep.scenarios.find(({ name }) => name.includes('fast path'));
  if (scenario === undefined) throw new Error('there is no such scenario');
  const look = { ...scenario, verdict: () => 'look' };
  const { shortest } = await explore(look, lab.own, { maxOrders: 1, seed: 1 });
  const said = shortest?.lines.map(({ what }) => what) ?? [];
  expect(said).toContain('acquire: SET');
  expect(said).toContain('acquire: ZADD');
});
