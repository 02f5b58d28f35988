import { setTimeout as sleep } from 'node:timers/promises';
import { bad, good, ms, number } from '@holdfast/example-common';
import { withTallies } from '../judge.ts';
import type { Guarded } from '../result.ts';
import { LIMIT } from '../rules.ts';
import type { SceneContext } from './context.ts';
import { LoadPhase } from './load-phase.ts';

const WORK_MS = 3_000;

export async function withSemaphore(context: SceneContext): Promise<Guarded> {
  const { screen, processes } = context;
  screen.heading('2  With a semaphore');
  screen.print(
    `   Each account has a semaphore with ${LIMIT} permits, shared by all processes.`,
    '   A worker acquires a permit, calls the API and releases it. If none is free,',
    '   tryAcquire() returns immediately, and the worker tries another account.',
  );
  const load = new LoadPhase(context, true);
  await sleep(WORK_MS);
  const { stats, tallies } = await load.end(processes);
  const result = withTallies(stats, tallies);
  screen.print(...outcome(result));
  return result;
}

function outcome({ calls, refused, highest, busy, busyMedianMs, busyP99Ms, tookMs }: Guarded): string[] {
  const paint = refused > 0 || highest > LIMIT ? bad : good;
  const verdict = paint(`${number(refused)} refused, at most ${highest} at once`);
  return [
    `   ${number(calls)} calls in ${number(tookMs / 1000, 1)} s: ${verdict}.`,
    `   "Busy, try later" ${number(busy)} times, latency ${ms(busyMedianMs)} (median), ${ms(busyP99Ms)} (p99).`,
  ];
}
