/** Measures CPU usage, so that the table can say whether the machine was busy. */
import { cpus } from 'node:os';
import type { Site } from './site.ts';

export interface CpuTime {
  readonly serverUs: number;
  readonly proxyUs: number;
  /** The time that all programs of this machine have used. */
  readonly machineBusyMs: number;
  /** The time that all processors could have given. */
  readonly machineMs: number;
}

export async function cpuTime({ redis, proxyUs }: Site): Promise<CpuTime> {
  const info = await redis.info('cpu');
  const seconds = (kind: string) =>
    Number(new RegExp(`^used_cpu_${kind}:([\\d.]+)`, 'm').exec(info)?.[1] ?? 0);
  const ofProxy = await proxyUs();
  const times = cpus().map((cpu) => cpu.times);
  const machineMs = times.reduce(
    (all, { user, nice, sys, irq, idle }) => all + user + nice + sys + irq + idle,
    0,
  );
  const idleMs = times.reduce((all, { idle }) => all + idle, 0);
  return {
    serverUs: (seconds('user') + seconds('sys')) * 1e6,
    proxyUs: ofProxy,
    machineBusyMs: machineMs - idleMs,
    machineMs,
  };
}

export function spent(from: CpuTime, to: CpuTime): CpuTime {
  return {
    serverUs: to.serverUs - from.serverUs,
    proxyUs: to.proxyUs - from.proxyUs,
    machineBusyMs: to.machineBusyMs - from.machineBusyMs,
    machineMs: to.machineMs - from.machineMs,
  };
}
