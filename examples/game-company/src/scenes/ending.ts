import { bad, good } from '@holdfast/example-common';
import type { Ending } from '../result.ts';
import { ACCOUNTS, LIMIT } from '../rules.ts';
import { ALL_ACCOUNTS, type SceneContext, semaphoreOf } from './context.ts';

/** Checks that no permit has leaked after all workers stop. */
export async function ending(context: SceneContext): Promise<Ending> {
  const { screen } = context;
  screen.heading('4  All workers have stopped');
  const held = await Promise.all(ALL_ACCOUNTS.map((account) => heldOf(context, account)));
  const all = await Promise.all(ALL_ACCOUNTS.map((account) => canAcquireAll(context, account)));
  const result = {
    accounts: ACCOUNTS,
    held: held.reduce((sum, each) => sum + each, 0),
    acquirable: all.filter(Boolean).length,
  };
  screen.print(...outcome(result));
  return result;
}

async function heldOf(context: SceneContext, account: number): Promise<number> {
  return (await semaphoreOf(context, account).inspect()).held;
}

async function canAcquireAll(context: SceneContext, account: number): Promise<boolean> {
  await using lease = await semaphoreOf(context, account).tryAcquire(LIMIT);
  return lease !== undefined;
}

function outcome({ accounts, held, acquirable }: Ending): string[] {
  const nothing = held === 0 ? good('nothing is held') : bad(`${held} permits are still held`);
  const paint = acquirable === accounts ? good : bad;
  return [
    `   Across ${accounts} semaphores, ${nothing}.`,
    `   tryAcquire(${LIMIT}) got all ${LIMIT} permits at once: ${paint(`${acquirable} of ${accounts}`)}.`,
  ];
}
