import { bad, good, machineNow, ms } from '@holdfast/example-common';
import { eventually } from '@holdfast/testkit';
import type { SceneContext, Subscription } from '../context.ts';
import type { CutOff } from '../result.ts';

/** Partitions one subscriber from Redis, leaving its stream connection intact. */
export async function cutOff(context: SceneContext, name: string, next: Subscription): Promise<CutOff> {
  const { output, reports, server, proxy } = context;
  output.heading('3  A subscriber is partitioned from Redis, but not from the stream');
  const connection = server.monitor.of(name);
  const told = reports.until('told', name);
  proxy.silence('both', 'drop');
  const cutAt = machineNow();
  const sentBefore = connection.sent;
  output.print(`   Nothing gets through between ${name} and ${bad('Redis')}. Prices still reach it.`);
  const { at, endsAt, reason } = await told;
  const closedAt = await eventually(() => connection.closedAt, {
    withinMs: 20_000,
    what: 'the end of its connection',
  });
  const seated = await next.seated;
  await next.listening;
  const result = {
    subscriber: name,
    next: next.name,
    toldAfterMs: at - cutAt,
    leaseEndsAfterMs: endsAt - cutAt,
    closedAfterMs: closedAt - cutAt,
    nextAfterMs: seated.at - cutAt,
    nextConnectedAfterMs: server.monitor.of(next.name).openedAt - cutAt,
    reason,
    pushedMeanwhile: connection.sent - sentBefore,
    displaced: connection.displaced,
  };
  output.print(...lines(result));
  return result;
}

function lines(result: CutOff): string[] {
  const { subscriber, next, pushedMeanwhile, leaseEndsAfterMs, displaced } = result;
  const { toldAfterMs, closedAfterMs, nextAfterMs, nextConnectedAfterMs } = result;
  const at = (text: string, when: number) => `     ${text.padEnd(50, '.')} ${good(ms(when))}`;
  return [
    `   Renewals fail, so ${subscriber} detects the loss with its local timer. After the cut:`,
    at(`lease.signal aborts in ${subscriber} `, toldAfterMs),
    at('its last renewal expires ', leaseEndsAfterMs),
    at(`the server sees ${subscriber} ${displaced ? 'replaced' : 'hang up'} `, closedAfterMs),
    at(`${next} has the slot, after the cooldown `, nextAfterMs),
    at(`${next} is connected `, nextConnectedAfterMs),
    `   Meanwhile ${pushedMeanwhile} more prices were pushed to ${subscriber}.`,
  ];
}
