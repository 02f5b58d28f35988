import { setTimeout as sleep } from 'node:timers/promises';
import { dim, ms } from '@holdfast/example-common';
import { queueUp, type SceneContext, type Subscription, subscribe } from '../context.ts';
import { TTL_MS } from '../prepare.ts';
import { NAMES, SEATS } from '../protocol.ts';

/** Time to see that nothing changes while all slots are taken. */
const WATCH_MS = 1_000;

/** Subscribes each process in turn. @returns the waiters, in queue order */
export async function fill(context: SceneContext): Promise<Subscription[]> {
  const { output, server, seats, ttlMs } = context;
  const { limit } = SEATS;
  output.heading(`1  The slots fill, the others wait (TTL ${ms(ttlMs)})`);
  if (ttlMs > TTL_MS) output.print(dim('   The TTL is longer than usual, to allow for a busy machine.'));
  output.print('   Each subscriber acquires a slot first, and connects only when it has one.');
  for (const name of NAMES.slice(0, limit)) await takeSeat(context, name);
  const waiting: Subscription[] = [];
  for (const name of NAMES.slice(limit)) waiting.push(await queueUp(context, name));
  await sleep(WATCH_MS);
  const { held, queue } = await seats.inspect();
  const order = queue.map(({ waiter }) => waiter.label?.replace('subscriber ', '')).join(', ');
  output.print(`   Redis: ${held} of ${limit} slots held, waiting in this order: ${order}.`);
  output.print(
    `   The server: ${server.monitor.open.length} connections. Each lease is renewed in the background.`,
  );
  return waiting;
}

async function takeSeat(context: SceneContext, name: string): Promise<void> {
  const subscription = subscribe(context, name);
  const { seat } = await subscription.seated;
  await subscription.listening;
  context.output.print(`   ${name} has slot ${seat} and is connected.`);
}
