import { setTimeout as sleep } from 'node:timers/promises';
import { bad, number } from '@holdfast/example-common';
import type { CallStats } from '../result.ts';
import { BLOCKED_MS, LIMIT } from '../rules.ts';
import type { SceneContext } from './context.ts';
import { LoadPhase } from './load-phase.ts';

const WORK_MS = 2_000;

export async function withoutSemaphore(context: SceneContext): Promise<CallStats> {
  const { screen, processes } = context;
  screen.heading('1  Without a semaphore');
  screen.print(
    '   The workers call the API without any coordination.',
    `   Over ${LIMIT} at once, the marketplace refuses, and blocks the account for ${BLOCKED_MS} ms.`,
  );
  const load = new LoadPhase(context, false);
  await sleep(WORK_MS);
  const { stats } = await load.end(processes);
  screen.print(...outcome(stats));
  return stats;
}

function outcome({ calls, refused, highest, accountsOverLimit, tookMs }: CallStats): string[] {
  const made = `   ${number(calls)} calls in ${number(tookMs / 1000, 1)} s`;
  if (highest <= LIMIT) return [`${made}, never over ${LIMIT} at once (a lucky run).`];
  return [
    `${made}: ${bad(`${number(refused)} refused`)} with 429 "account blocked".`,
    `   ${accountsOverLimit} accounts were over the limit, one with ${bad(String(highest))} calls at once.`,
  ];
}
