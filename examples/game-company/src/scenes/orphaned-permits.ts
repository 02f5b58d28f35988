/* Tracks a killed process's permits with `inspect`. All times are from the moment of the kill. */
import { setTimeout as sleep } from 'node:timers/promises';
import { ms } from '@holdfast/example-common';
import type { SemaphoreHolder } from 'holdfast';
import type { OrphanedPermits } from '../result.ts';
import { TTL_MS } from '../rules.ts';
import { type SceneContext, semaphoreOf } from './context.ts';

const POLL_MS = 30;
/** Permits that are still held by then have leaked, however slow the machine is. */
const GIVE_UP_MS = 2 * TTL_MS + 15_000;

/** The permits of one account that one process holds. */
export interface Taken {
  readonly account: number;
  readonly seats: number;
  /** The longest remaining TTL, including the cooldown. */
  readonly leftMs: number;
}

export interface Snapshot {
  readonly askedMs: number;
  readonly answeredMs: number;
  /** The accounts where the process holds anything. */
  readonly taken: readonly Taken[];
}

export async function look(
  context: SceneContext,
  pid: number,
  accounts: readonly number[],
  killedAt: number,
): Promise<Snapshot> {
  const askedMs = performance.now() - killedAt;
  const looks = accounts.map(async (account) => {
    const { leases } = await semaphoreOf(context, account).inspect();
    return sum(
      account,
      leases.filter(({ holder }) => holder.pid === pid),
    );
  });
  const taken = (await Promise.all(looks)).filter(({ seats }) => seats > 0);
  return { askedMs, answeredMs: performance.now() - killedAt, taken };
}

function sum(account: number, leases: readonly SemaphoreHolder[]): Taken {
  return {
    account,
    seats: leases.reduce((seats, { permits }) => seats + permits, 0),
    leftMs: Math.max(0, ...leases.map(({ remainingMs }) => remainingMs)),
  };
}

/** Polls until no account shows a lease of the dead process. */
export async function untilExpired(
  context: SceneContext,
  pid: number,
  first: Snapshot,
  killedAt: number,
): Promise<OrphanedPermits[]> {
  const { ledger } = context.marketplace;
  const callsBefore = ledger.pages.map(({ calls }) => calls);
  const dead: OrphanedPermits[] = [];
  let [last, waiting] = [first, first.taken];
  while (waiting.length > 0) {
    await sleep(POLL_MS);
    const accounts = waiting.map(({ account }) => account);
    const next = await look(context, pid, accounts, killedAt);
    if (next.answeredMs > GIVE_UP_MS) throw new Error(`permits still taken after ${ms(next.answeredMs)}`);
    const isTaken = ({ account }: Taken) => next.taken.some((each) => each.account === account);
    for (const { account, seats, leftMs } of waiting.filter((each) => !isTaken(each))) {
      const endsMs = { earliest: first.askedMs + leftMs, latest: first.answeredMs + leftMs };
      const callsMeanwhile = ledger.page(account).calls - (callsBefore[account - 1] ?? 0);
      const times = { endsMs, lastSeenMs: last.askedMs, backAfterMs: next.answeredMs };
      dead.push({ account, seats, ...times, callsMeanwhile });
    }
    waiting = waiting.filter(isTaken);
    last = next;
  }
  return dead;
}
