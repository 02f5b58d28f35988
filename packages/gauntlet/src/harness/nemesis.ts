/** Injects the scheduled faults, and records them in a history. */
import { setTimeout as sleep } from 'node:timers/promises';
import { openHistory } from '@holdfast/testkit';
import type { Fault, FaultTargets } from '../faults/fault.ts';
import { derived, seeded } from '../random.ts';
import type { ScheduledFault } from './schedule.ts';

/** Retries for a fault that finds no target. On a busy machine, killed processes take seconds to return. */
const RETRIES = 40;
const RETRY_MS = 250;

export interface Injected {
  readonly hits: ReadonlyMap<string, number>;
  readonly errors: readonly string[];
}

/** Resolves when the last fault is over. */
export async function injectFaults(
  targets: FaultTargets,
  schedule: readonly ScheduledFault[],
  faults: Readonly<Record<string, Fault>>,
  file: string,
): Promise<Injected> {
  const history = openHistory(file);
  const hits = new Map<string, number>();
  const errors: string[] = [];
  const startedAt = performance.now();

  async function inject({ fault: name, seed }: ScheduledFault, fault: Fault): Promise<void> {
    let from = process.hrtime.bigint();
    let hit = await fault.inject(targets, seeded(seed));
    for (let retry = 1; hit === undefined && retry <= RETRIES; retry++) {
      await sleep(RETRY_MS);
      from = process.hrtime.bigint();
      hit = await fault.inject(targets, seeded(derived(seed, retry)));
    }
    if (hit === undefined) return;
    hits.set(name, (hits.get(name) ?? 0) + 1);
    const effects = {
      graceMs: fault.graceMs(targets.ttlMs),
      recoveryMs: fault.graceMs(0),
      losesData: fault.losesData === true,
      isTolerated: fault.isTolerated === true,
    };
    history.record({ type: 'strike', fault: name, from, to: process.hrtime.bigint(), ...hit, ...effects });
    if (fault.quietMs !== undefined) await sleep(fault.quietMs);
  }

  let previous: Promise<unknown> = Promise.resolve();
  function enqueue(one: ScheduledFault, fault: Fault): Promise<void> {
    if (!fault.exclusive) return inject(one, fault);
    const turn = previous.then(() => inject(one, fault));
    previous = turn.catch(() => {});
    return turn;
  }

  async function injectWhenDue(one: ScheduledFault): Promise<void> {
    const fault = faults[one.fault];
    if (fault === undefined) throw new Error(`unknown fault ${one.fault}`);
    await sleep(Math.max(0, one.atMs - (performance.now() - startedAt)));
    await enqueue(one, fault).catch((error) => void errors.push(`${one.fault}: ${error?.stack ?? error}`));
  }

  await Promise.all(schedule.map(injectWhenDue));
  history.close();
  return { hits, errors };
}
