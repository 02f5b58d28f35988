/* The whole run: a company, its troubles one after the other, and its end. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Cleanup, machineNow, type Story, UsageError } from '@holdfast/example-common';
import { startSentinel, tryFindServer } from '@holdfast/testkit';
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import { Books } from './books.ts';
import { Company } from './company.ts';
import { type Operator, see } from './operator.ts';
import { bankLimit } from './protocol.ts';
import type { Phase, Result } from './result.ts';
import { TROUBLES, type Trouble } from './troubles.ts';

/** Between one trouble and the next of its kind. */
const BREATH_MS = 4_000;
/** A busy machine that stands still for less than this is no dead server: Sentinels fail over when they are told to. */
const DEAD_MS = 5_000;
/** A report may be so late. */
const LATE_MS = 1_000;

export async function run(minutes: number, story: Story, cleanup: Cleanup): Promise<Result> {
  const found = await tryFindServer();
  if ('why' in found) throw new UsageError(`This example needs a Redis or Valkey server: ${found.why}`);
  const startedAt = machineNow();
  story.say('Starting a master, a replica, three Sentinels and twelve workers.');
  const group = await startSentinel({ downAfterMs: DEAD_MS, server: { binary: found.server } });
  cleanup.add(() => group.shutdown());
  const books = new Books();
  const company = new Company(group.sentinelPorts, books);
  cleanup.add(() => company.kill());
  await company.open();
  const operator = operatorAt(group.sentinelPorts, cleanup);
  const phaseMs = (minutes * 60_000) / TROUBLES.length;
  const phases: Phase[] = [];
  for (const trouble of TROUBLES) {
    story.heading(trouble.name);
    const seen = await endure(trouble, phaseMs, { company, group }, operator);
    story.say(`   the operator sees: ${seen}`);
    phases.push({
      name: trouble.name,
      forgets: trouble.forgets ?? false,
      ...books.turn(machineNow() - LATE_MS),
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

/** The trouble, again and again, and what an operator sees right after the first time. */
async function endure(
  trouble: Trouble,
  ms: number,
  scene: Parameters<Trouble['strike']>[0],
  operator: Operator,
): Promise<string> {
  const endsAt = machineNow() + ms;
  let seen: string | undefined;
  do {
    await trouble.strike(scene);
    seen ??= await see(operator);
    await sleep(Math.max(1_500, Math.min(BREATH_MS, endsAt - machineNow())));
  } while (machineNow() < endsAt);
  return seen;
}
