import { setTimeout as sleep } from 'node:timers/promises';

/** CLOCK_MONOTONIC, which all processes of a machine share. */
export const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;

/** Never resolves early, as a single timer may. */
export async function sleepUntil(atMs: number): Promise<void> {
  while (nowMs() < atMs) await sleep(atMs - nowMs());
}

/** The user and system CPU time of this process, in all its threads. */
export function cpuUs(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}
