import { good, ms } from '@holdfast/example-common';
import { leave, type SceneContext, type Subscription } from '../context.ts';
import type { HandedOver } from '../result.ts';

/** A release hands the slot atomically to the first waiter. */
export async function handOver(context: SceneContext, name: string, next: Subscription): Promise<HandedOver> {
  const closed = await leave(context, name);
  const { at, seat } = await next.seated;
  await next.listening;
  const nextAfterMs = at - closed.at;
  context.output.print(
    `   ${name} leaves. ${next.name} acquired slot ${seat} after ${good(ms(nextAfterMs))}.`,
  );
  return { left: name, next: next.name, nextAfterMs };
}
