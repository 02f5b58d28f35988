import { expect, it } from 'vitest';
import { startTestbed } from '../dist/harness/testbed.js';
import { runTrial } from '../dist/harness/trial.js';

it('repeats the opening of a run that is extended', async () => {
  await using testbed = await startTestbed({});
  let asked = 0;
  const plan = { workers: 1, opening: { flushScripts: 1 }, durationMs: 100, isEnough: () => ++asked > 2 };
  const { evidence } = await runTrial(testbed, plan, 1);
  expect(evidence.injections).toHaveLength(3);
});
