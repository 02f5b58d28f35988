import { setTimeout as sleep } from 'node:timers/promises';
import { bad, good, machineNow, ms } from '@holdfast/example-common';
import { eventually } from '@holdfast/testkit';
import type { Holdfast } from 'holdfast';
import type { Killed } from '../result.ts';
import { TTL_MS } from '../seller.ts';
import type { WorkerProcess } from '../workers.ts';
import { runOnAll, type SceneContext } from './scene.ts';

/** Long enough for the background renewal to run. */
const HOLD_FIRST_MS = 800;

export async function killed(
  context: SceneContext,
  victim: WorkerProcess,
  others: readonly WorkerProcess[],
  holdfast: Holdfast,
): Promise<Killed> {
  context.board.begin('killed');
  context.view.heading(`3  A holder is killed (TTL ${ms(TTL_MS)})`);
  await holdFirst(context, victim);
  const rest = runOnAll(context, others, { do: 'hold', forMs: 150 });
  const queued = async () => (await holdfast.inspect('desk')).queueLength === others.length;
  await Promise.all([eventually(queued, { what: 'all others waiting' }), sleep(HOLD_FIRST_MS)]);
  const leftMs = await sayWhoHolds(context, holdfast);
  const nextAfterMs = await kill(context, victim);
  await rest;
  return { ttlMs: TTL_MS, leftMs, nextAfterMs };
}

async function holdFirst({ reports }: SceneContext, victim: WorkerProcess): Promise<void> {
  const holds = reports.until('holds', victim.name);
  victim.send({ do: 'hold', forMs: 60_000 });
  await holds;
}

/** Reads the state from Redis. */
async function sayWhoHolds({ view }: SceneContext, holdfast: Holdfast): Promise<number | undefined> {
  const { holder, queueLength, remainingMs } = await holdfast.inspect('desk');
  const left = remainingMs === undefined ? 'no time' : ms(remainingMs);
  view.print(`   Holder: ${holder?.label} (pid ${holder?.pid}), ${left} left. ${queueLength} waiting.`);
  return remainingMs;
}

async function kill({ reports, board, view }: SceneContext, victim: WorkerProcess): Promise<number> {
  const next = reports.until('holds', ({ from }) => from !== victim.name);
  const killedAt = machineNow();
  await victim.kill();
  board.mark(victim.name, 'killed');
  view.print(`   ${bad('SIGKILL')} to ${victim.name}. It cannot release the lock.`);
  const { from, at } = await next;
  view.print(`   ${from} acquired the lock ${good(ms(at - killedAt))} after the kill.`);
  view.print("   That includes a cooldown, in which the old holder's work can end.");
  return at - killedAt;
}
