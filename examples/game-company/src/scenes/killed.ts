import { setTimeout as sleep } from 'node:timers/promises';
import { bad, good, ms, number } from '@holdfast/example-common';
import { withTallies } from '../judge.ts';
import type { Killed, OrphanedPermits } from '../result.ts';
import { LIMIT, TTL_MS } from '../rules.ts';
import type { WorkerProcess } from '../worker-process.ts';
import { ALL_ACCOUNTS, type SceneContext, semaphoreOf } from './context.ts';
import { LoadPhase } from './load-phase.ts';
import { look, type Taken, untilExpired } from './orphaned-permits.ts';

const WORK_FIRST_MS = 500;
const WORK_AFTER_MS = 500;
const GIVE_UP_MS = 30_000;

export async function killed(context: SceneContext, victim: WorkerProcess): Promise<Killed> {
  const { screen, processes } = context;
  screen.heading(`3  A worker process is killed in the middle of its calls (TTL ${ms(TTL_MS)})`);
  const load = new LoadPhase(context, true);
  await sleep(WORK_FIRST_MS);
  const killedAt = await killDuringCall(context, victim);
  const callsBefore = load.ledger.calls;
  const first = await look(context, victim.pid, ALL_ACCOUNTS, killedAt);
  const inspectedAfterMs = first.answeredMs;
  screen.print(...loss(victim, first.taken));
  const dead = await untilExpired(context, victim.pid, first, killedAt);
  const callsMeanwhile = load.ledger.calls - callsBefore;
  screen.print(...back(dead, callsMeanwhile, inspectedAfterMs));
  await sleep(WORK_AFTER_MS);
  const { stats, tallies } = await load.end(processes.filter((process) => process !== victim));
  const { brokenOff } = load.ledger;
  return { ...withTallies(stats, tallies), ttlMs: TTL_MS, brokenOff, inspectedAfterMs, dead, callsMeanwhile };
}

/**
 * Kills the process while the marketplace has yet to answer one of its calls, so it holds that call's permit.
 * @returns when it was killed
 */
async function killDuringCall(context: SceneContext, victim: WorkerProcess): Promise<number> {
  await context.marketplace.nextCallFrom(victim.name, AbortSignal.timeout(GIVE_UP_MS)).catch((cause) => {
    throw new Error(`worker process ${victim.name} made no call in ${ms(GIVE_UP_MS)}`, { cause });
  });
  const killedAt = performance.now();
  await victim.kill();
  // Its last acquires and releases may still be unread. After a round trip, the server has run them.
  await semaphoreOf(context, 1).inspect();
  return killedAt;
}

function loss({ name, pid }: WorkerProcess, taken: readonly Taken[]): string[] {
  const seats = taken.reduce((sum, each) => sum + each.seats, 0);
  return [
    `   ${bad('SIGKILL')} to process ${name} (pid ${pid}). It cannot release its permits:`,
    `   inspect() shows ${seats} permits held on ${taken.length} accounts.`,
  ];
}

function back(dead: readonly OrphanedPermits[], callsMeanwhile: number, inspectedAfterMs: number): string[] {
  if (dead.length === 0)
    return [`   They were free at the first inspection, ${bad(ms(inspectedAfterMs))} after the kill.`];
  const times = dead.map(({ backAfterMs }) => backAfterMs);
  const [first, last] = [ms(Math.min(...times)), ms(Math.max(...times))];
  return [
    `   They were free again after ${good(first === last ? last : `${first} to ${last}`)}, not before:`,
    '   the TTL, and then a cooldown in which its last calls can end.',
    `   Meanwhile the others made ${number(callsMeanwhile)} calls with the remaining permits:`,
    `   ${worstHit(dead)}`,
  ];
}

function worstHit(dead: readonly OrphanedPermits[]): string {
  const [worst] = [...dead].sort((a, b) => b.seats - a.seats);
  if (!worst) return '';
  const { account, seats, callsMeanwhile } = worst;
  return `account ${account} had ${LIMIT - seats} of ${LIMIT}, and ${number(callsMeanwhile)} calls went through them.`;
}
