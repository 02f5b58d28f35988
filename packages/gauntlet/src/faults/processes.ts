/** Faults of the processes that hold a lock or wait for one. */
import { setTimeout as sleep } from 'node:timers/promises';
import { defaultCooldownMs } from '../cooldown.ts';
import type { Random } from '../random.ts';
import { type Fault, type FaultTargets, oneTtl } from './fault.ts';

/**
 * Attempts to find a target. Nobody holds a lock while processes are starting or the servers are unreachable.
 */
const ATTEMPTS = 100;

/** Picks a random holder or waiter of any lock, retrying briefly if there is none. */
export async function pickProcess(
  targets: FaultTargets,
  random: Random,
  role: 'holders' | 'waiters',
): Promise<number | undefined> {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const contenders = await Promise.all(targets.names.map((name) => targets.resource.contenders(name)));
    const running = new Set(targets.pool.running.map(({ pid }) => pid));
    const found = contenders.flatMap((one) => one[role]).filter((pid) => running.has(pid));
    if (found.length > 0) return random.pick(found);
    await sleep(5);
  }
  return undefined;
}

function killing(role: 'holders' | 'waiters', what: string): Fault {
  return {
    what,
    graceMs: oneTtl,
    async inject(targets, random) {
      const pid = await pickProcess(targets, random, role);
      return pid !== undefined && (await targets.pool.kill(pid)) ? { pid, killed: true } : undefined;
    },
  };
}

export const killHolder = killing('holders', 'holder killed (SIGKILL)');
export const killWaiter = killing('waiters', 'waiter killed (SIGKILL)');

export const stopHolder: Fault = {
  what: 'holder stopped past its ttl (SIGSTOP)',
  graceMs: oneTtl,
  async inject(targets, random) {
    const pid = await pickProcess(targets, random, 'holders');
    const forMs = targets.ttlMs * random.between(1.2, 2.7) + defaultCooldownMs(targets.ttlMs);
    return pid !== undefined && (await targets.pool.stop(pid, forMs)) ? { pid } : undefined;
  },
};

export const redeployHolder: Fault = {
  what: 'holder drained and replaced',
  graceMs: () => 0,
  async inject(targets, random) {
    const pid = await pickProcess(targets, random, 'holders');
    return pid !== undefined && (await targets.pool.redeploy(pid)) ? { pid } : undefined;
  },
};
