import { setTimeout as sleep } from 'node:timers/promises';
import { good, machineNow, ms, number } from '@holdfast/example-common';
import type { SceneContext, Subscription } from '../context.ts';
import type { HandedOver, Kept } from '../result.ts';
import { handOver } from './handed-over.ts';

/** The minimum hold time, in TTLs. */
const TTLS = 10;

/** The one that came first has been connected all the time. It leaves only now. */
export async function keep(context: SceneContext, name: string, next: Subscription) {
  const { output, server, reports, ttlMs } = context;
  output.heading('5  A subscriber keeps one lease for many TTLs');
  const { openedAt, token } = server.monitor.of(name);
  await sleep(openedAt + (TTLS + 0.2) * ttlMs - machineNow());
  const lease = await leaseOf(context, name);
  const closed = reports.until('closed', name);
  const saying = closed.then(({ renewals, events, missed }): Kept => {
    const { fencingToken, heldForMs } = lease;
    const ttls = heldForMs / ttlMs;
    const same = fencingToken === token;
    const kept = { subscriber: name, token, sameToken: same, heldForMs, ttls, renewals, events, missed };
    output.print(...lines(kept));
    return kept;
  });
  const returned: HandedOver = await handOver(context, name, next);
  output.print(`   ${next.name} reconnected to Redis, queued again and has a new lease.`);
  return { kept: await saying, returned };
}

/** Reads the state from Redis. */
async function leaseOf({ seats }: SceneContext, name: string) {
  const { leases } = await seats.inspect();
  const lease = leases.find(({ holder }) => holder.label === `subscriber ${name}`);
  if (!lease) throw new Error(`Redis knows of no lease of ${name}`);
  return lease;
}

function lines({ subscriber, ttls, heldForMs, renewals, sameToken, token, events, missed }: Kept): string[] {
  return [
    `   ${subscriber} has held its slot for ${ms(heldForMs)}: ${good(`${number(ttls, 1)} TTLs`)}, ${renewals} renewals,`,
    `   ${sameToken ? 'with its original fencing token' : 'but without its original token'}, ${token}.`,
    `   ${events} prices received, ${missed === 0 ? 'none missing' : `${missed} are missing`}.`,
  ];
}
