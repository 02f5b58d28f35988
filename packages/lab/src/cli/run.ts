/** `holdfast-lab run`. */
import { type Cleanup, jsonDocument } from '@holdfast/example-common';
import { page } from '../report/page.ts';
import { unexpected } from '../report/report.ts';
import { chooseSteps } from './choose.ts';
import { exploreSteps } from './explore-steps.ts';
import { checkHtmlFile, writeHtmlFile } from './html-file.ts';
import type { Lab } from './lab.ts';
import { marketJson, marketText, measureMarket } from './market.ts';
import type { RunOptions } from './options.ts';
import { runSummary } from './run-summary.ts';

export const DEFAULT_BOUND = 2_000;
/** With this bound, all steps together end within 90 s, even on a slow machine. */
export const ALL_STEPS_BOUND = 1_500;

/** Resolves with the exit code: 1 if a scenario did not end as expected, or a cell of the market failed. */
export async function runCommand(
  { steps, market }: Lab,
  names: readonly string[],
  options: RunOptions,
  cleanup: Cleanup,
): Promise<number> {
  const chosen = chooseSteps(steps, names);
  checkHtmlFile(options.html);
  const ordersByDefault =
    chosen.length > 1 && chosen.length === steps.length ? ALL_STEPS_BOUND : DEFAULT_BOUND;
  const { seed, maxOrders = ordersByDefault, json = false } = options;
  const run = await exploreSteps(chosen, { seed, maxOrders, silent: json }, cleanup);
  const measured = options.market && (await measureMarket(market, options, cleanup));
  if (json) process.stdout.write(jsonDocument({ ...run, ...(measured && { market: marketJson(measured) }) }));
  else process.stdout.write(runSummary(run) + (measured ? `\n${marketText(market, measured)}` : ''));
  writeHtmlFile(options.html, () => page({ run, market: measured }));
  const wrong = unexpected(run.steps);
  for (const sentence of wrong) process.stderr.write(`${sentence}\n`);
  return wrong.length > 0 || (measured && measured.result.failures.length > 0) ? 1 : 0;
}
