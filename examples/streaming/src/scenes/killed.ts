import { bad, good, machineNow, ms } from '@holdfast/example-common';
import { member, type SceneContext, type Subscription } from '../context.ts';
import type { Killed } from '../result.ts';

export async function kill(context: SceneContext, name: string, next: Subscription): Promise<Killed> {
  const { output, server } = context;
  output.heading('4  A subscriber is killed');
  const askedAt = machineNow();
  const seen = await leftOf(context, server.monitor.of(name).token);
  const killedAt = machineNow();
  // A lower bound, allowing for the round trip.
  const leftMs = seen === undefined ? undefined : Math.max(0, seen - (killedAt - askedAt));
  await member(context, name).kill();
  output.print(`   ${bad('SIGKILL')} to ${name}, with ${ms(leftMs ?? 0)} of its lease and cooldown left.`);
  const { at } = await next.seated;
  await next.listening;
  const nextAfterMs = at - killedAt;
  output.print(`   ${next.name} acquired the slot ${good(ms(nextAfterMs))} after the kill.`);
  return { subscriber: name, next: next.name, leftMs, nextAfterMs };
}

/** Reads the state from Redis. */
async function leftOf({ seats }: SceneContext, token: number): Promise<number | undefined> {
  const { leases } = await seats.inspect();
  return leases.find(({ fencingToken }) => fencingToken === token)?.remainingMs;
}
