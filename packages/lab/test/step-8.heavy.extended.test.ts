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
