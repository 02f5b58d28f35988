/** Runs the scenarios in sequence. */
import type { Context, Outcome, Scenario } from './scenarios/scenario.ts';
import { type Status, statusOf } from './scenarios/scenario.ts';

export interface ScenarioResult {
  readonly scenario: Scenario;
  readonly outcomes: readonly Outcome[];
  readonly tookMs: number;
}

export async function runAll(
  scenarios: readonly Scenario[],
  context: Context,
  log: (text: string) => void,
): Promise<ScenarioResult[]> {
  const all: ScenarioResult[] = [];
  for (const [i, scenario] of scenarios.entries()) {
    log(`${i + 1}/${scenarios.length} ${scenario.id}: ${scenario.what}`);
    const result = await runOne(scenario, context, log);
    log(`    ${worstStatus(result.outcomes)}, ${Math.round(result.tookMs / 1000)} s`);
    all.push(result);
  }
  return all;
}

async function runOne(
  scenario: Scenario,
  context: Context,
  log: (text: string) => void,
): Promise<ScenarioResult> {
  const from = performance.now();
  const outcomes = await scenario.run(context);
  const result = { scenario, outcomes, tookMs: performance.now() - from };
  if (worstStatus(outcomes) === 'held') return result;
  // Print this now, in case a later scenario hangs.
  for (const { what, violations } of outcomes)
    for (const { check, text } of violations.slice(0, 3)) log(`    ${what}: ${check}: ${text}`);
  log(
    `Replay: npm run gauntlet --${context.full ? ' --full' : ''} --only ${scenario.id} --seed ${context.seed}`,
  );
  return result;
}

/** The worst result among the outcomes. */
export function worstStatus(outcomes: readonly Outcome[]): Status {
  const all = outcomes.map(statusOf);
  return (['violated', 'inconclusive'] as const).find((one) => all.includes(one)) ?? 'held';
}
