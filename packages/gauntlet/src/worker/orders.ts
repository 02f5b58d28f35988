/**
 * A steady load: orders arrive at random times, whether or not earlier ones have finished. Each takes a lock
 * of its own, works, and writes to the resource.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Holdfast, Lease } from 'holdfast';
import { arrivals } from './arrivals.ts';
import { type Caller, recordRejection } from './caller.ts';

export async function runOrders(holdfast: Holdfast, caller: Caller, perSecond: number): Promise<void> {
  const orders: Promise<void>[] = [];
  for await (const _ of arrivals(caller.random, { perSecond })) {
    if (caller.ending()) break;
    orders.push(order(holdfast, caller));
  }
  await Promise.all(orders);
}

async function order(holdfast: Holdfast, caller: Caller): Promise<void> {
  const { settings, record, resource } = caller;
  const id = caller.nextId();
  const name = `order:${id}`;
  const work = async ({ signal, fencingToken }: Lease): Promise<void> => {
    await sleep(settings.holdMs);
    signal.throwIfAborted();
    await resource.write({ id, name, what: 'leave', permits: 1, slots: [[0, fencingToken]] });
  };
  record('order', { id });
  const calledAt = performance.now();
  try {
    await holdfast.lock(name).use(work, { waitMs: settings.waitMs });
  } catch (error) {
    recordRejection(caller, `use of ${name}`, error as Error, calledAt);
  }
}
