import { bad, good, machineNow, ms } from '@holdfast/example-common';
import type { Killed } from '../result.ts';
import { member, type Stage, type Visit } from '../stage.ts';

export async function kill(stage: Stage, name: string, next: Visit): Promise<Killed> {
  const { story, server } = stage;
  story.heading('4  A subscriber is killed');
  const askedAt = machineNow();
  const seen = await leftOf(stage, server.judge.of(name).token);
  const killedAt = machineNow();
  // A lower bound, allowing for the round trip.
  const leftMs = seen === undefined ? undefined : Math.max(0, seen - (killedAt - askedAt));
  await member(stage, name).kill();
  story.say(
    `   ${bad('SIGKILL')} to ${name}, with ${ms(leftMs ?? 0)} of its lease left. It cannot release it.`,
  );
  const { at } = await next.seated;
  await next.listening;
  const nextAfterMs = at - killedAt;
  story.say(`   ${next.name} acquired the slot ${good(ms(nextAfterMs))} after the kill.`);
  return { subscriber: name, next: next.name, leftMs, nextAfterMs };
}

/** Reads the state from Redis. */
async function leftOf({ seats }: Stage, token: number): Promise<number | undefined> {
  const { leases } = await seats.inspect();
  return leases.find(({ fencingToken }) => fencingToken === token)?.remainingMs;
}
