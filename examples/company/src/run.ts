/* Starts the company, injects each fault in turn, and shuts down. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Cleanup, machineNow, type Output, UsageError } from '@holdfast/example-common';
import { startSentinel, tryFindServer } from '@holdfast/testkit';
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import { Company } from './company.ts';
import { FAULTS, type Fault } from './faults.ts';
import { Ledger } from './ledger.ts';
import { type Operator, see } from './operator.ts';
import { bankLimit } from './protocol.ts';
import type { Phase, Result } from './result.ts';

/** Interval between repetitions of a fault. */
const PAUSE_MS = 4_000;
/** High enough that a stall on a busy machine does not trigger an unplanned failover. */
const DEAD_MS = 5_000;
/** Allowance for delayed reports. */
const LATE_MS = 1_000;

export async function run(minutes: number, output: Output, cleanup: Cleanup): Promise<Result> {
  const found = await tryFindServer();
  if ('why' in found) throw new UsageError(`This example needs a Redis or Valkey server: ${found.why}`);
  const startedAt = machineNow();
  output.print('Starting a master, a replica, three Sentinels and twelve workers.');
  const group = await startSentinel({ downAfterMs: DEAD_MS, server: { binary: found.server } });
  cleanup.add(() => group.shutdown());
  const ledger = new Ledger();
  const company = new Company(group.sentinelPorts, ledger);
  cleanup.add(() => company.kill());
  await company.open();
  const operator = operatorAt(group.sentinelPorts, cleanup);
  const phaseMs = (minutes * 60_000) / FAULTS.length;
  const phases: Phase[] = [];
  for (const fault of FAULTS) {
    output.heading(fault.name);
    const seen = await runPhase(fault, phaseMs, { company, group }, operator);
    output.print(`   the operator sees: ${seen}`);
    phases.push({
      name: fault.name,
      forgets: fault.forgets ?? false,
      ...ledger.flush(machineNow() - LATE_MS),
      seen,
    });
  }
  const { limit } = await operator.semaphore('bank').inspect();
  await company.close();
  const { stuck, release } = company;
  return { phases, stuck, limit, expectedLimit: bankLimit(release), tookMs: machineNow() - startedAt };
}

function operatorAt(sentinels: readonly number[], cleanup: Cleanup): Operator {
  const places = sentinels.map((port) => ({ host: '127.0.0.1', port }));
  const redis = new Redis({ sentinels: places, name: 'holdfast', sentinelRetryStrategy: () => 100 });
  redis.on('error', () => {});
  const holdfast = new Holdfast(redis, { label: 'operator' });
  cleanup.add(async () => {
    await holdfast.close();
    redis.disconnect();
  });
  return holdfast;
}

/** Repeats the fault for `ms`. Returns the operator's view after the first injection. */
async function runPhase(
  fault: Fault,
  ms: number,
  scene: Parameters<Fault['inject']>[0],
  operator: Operator,
): Promise<string> {
  const endsAt = machineNow() + ms;
  let seen: string | undefined;
  do {
    await fault.inject(scene);
    seen ??= await see(operator);
    await sleep(Math.max(1_500, Math.min(PAUSE_MS, endsAt - machineNow())));
  } while (machineNow() < endsAt);
  return seen;
}
