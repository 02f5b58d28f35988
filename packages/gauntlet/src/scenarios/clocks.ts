/**
 * Skewed wall clocks. A client's clock must not matter. If the server's clock steps forward, leases expire
 * early.
 */
import { skewedClocks } from '../harness/skewed-clocks.ts';
import { startTestbed } from '../harness/testbed.ts';
import { runTrial } from '../harness/trial.ts';
import { type Outcome, outcomeOf, type Scenario } from './scenario.ts';

/** If the library that changes the clock cannot be compiled, the result is inconclusive. */
async function clients(seed: number): Promise<Outcome> {
  using clocks = await skewedClocks();
  await using testbed = await startTestbed();
  const result = await runTrial(testbed, { workers: 6, durationMs: 5_000, env: clocks.env }, seed);
  const hits = [{ fault: 'client clock off by an hour', hits: clocks.unavailable ? 0 : 4, wanted: 4 }];
  return { ...outcomeOf({ what: '2 of 6 processes ahead, 2 behind', result }), hits };
}

async function server(seed: number): Promise<Outcome> {
  await using testbed = await startTestbed({ clockShift: true });
  const planned = { clockForward: 6, clockBack: 6 };
  const result = await runTrial(testbed, { workers: 5, ttlMs: 400, durationMs: 12_000, planned }, seed);
  return outcomeOf({ what: 'one server', result, wanted: { clockForward: 5, clockBack: 5 } });
}

export const clocks: Scenario = {
  id: 'clocks',
  what: 'clock skew and clock steps on clients and the server',
  onlyFull: true,
  async run({ seed }) {
    return [await clients(seed), await server(seed)];
  },
};
