import { bad, good, machineNow, ms, type ReportOf } from '@holdfast/example-common';
import type { Report } from '../protocol.ts';
import type { Stopped } from '../result.ts';
import { TTL_MS } from '../seller.ts';
import type { WorkerProcess } from '../workers.ts';
import type { SceneContext } from './scene.ts';

/** The window between the lease check and the write in which SIGSTOP must arrive. Shorter than the TTL. */
const BUSY_MS = 1_200;

export async function stopped(
  context: SceneContext,
  victim: WorkerProcess,
  next: WorkerProcess,
): Promise<Stopped> {
  context.board.begin('stopped');
  context.view.heading(`4  A holder is paused until its lease expires (TTL ${ms(TTL_MS)})`);
  const stoppedAt = await stop(context, victim);
  const nextAfterMs = (await nextWrites(context, next)) - stoppedAt;
  context.view.print(`   ${next.name} acquired the lock ${ms(nextAfterMs)} into the pause, and wrote.`);
  const late = await wakeUp(context, victim, stoppedAt);
  const { token, highest, accepted } = late;
  return {
    ttlMs: TTL_MS,
    stoppedForMs: late.wokenAt - stoppedAt,
    nextAfterMs,
    refused: !accepted,
    token,
    highest,
  };
}

async function stop({ reports, view, board }: SceneContext, victim: WorkerProcess): Promise<number> {
  const holds = reports.until('holds', victim.name);
  victim.send({ do: 'write', busyMs: BUSY_MS });
  const { leftMs } = await holds;
  victim.stop();
  const stoppedAt = machineNow();
  board.mark(victim.name, 'stopped');
  view.print(`   ${victim.name} checked its lease: ${ms(leftMs)} left, so it may write.`);
  view.print(`   ${bad('SIGSTOP')} to ${victim.name} (pid ${victim.pid}), right before that write.`);
  return stoppedAt;
}

/** @returns when it acquired the lock */
async function nextWrites({ reports }: SceneContext, next: WorkerProcess): Promise<number> {
  const holds = reports.until('holds', next.name);
  const done = reports.until('done', next.name);
  next.send({ do: 'write', busyMs: 0 });
  const { at } = await holds;
  await done;
  return at;
}

async function wakeUp({ reports, view, board }: SceneContext, victim: WorkerProcess, stoppedAt: number) {
  const wrote = reports.until('wrote', victim.name);
  const done = reports.until('done', victim.name);
  victim.cont();
  const wokenAt = machineNow();
  board.mark(victim.name, 'HOLDS');
  view.print(`   SIGCONT after ${ms(wokenAt - stoppedAt)}: ${victim.name} resumes its write.`);
  const late = await wrote;
  view.print(...outcome(late));
  await done;
  return { ...late, wokenAt };
}

function outcome({ accepted, token, highest, lost }: ReportOf<Report, 'wrote'>): string[] {
  if (accepted) return [`   The store accepted it: ${bad('NOT rejected')} (token ${token}).`];
  const told = lost ? `   Its lease also reports the loss: ${lost}.` : '';
  return [`   The store ${good('rejected it')}: fencing token ${token} < ${highest}.`, told].filter(Boolean);
}
