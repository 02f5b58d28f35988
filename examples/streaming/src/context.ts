/* The context shared by all scenes. */
import type { Output, ReportOf, Reports, WorkerHandle } from '@holdfast/example-common';
import { eventually, type TcpProxy } from '@holdfast/testkit';
import type { Semaphore } from 'holdfast';
import type { PriceServer } from './price-server.ts';
import type { Command, Report } from './protocol.ts';

export interface SceneContext {
  readonly members: ReadonlyMap<string, WorkerHandle<Command, Report>>;
  readonly reports: Reports<Report>;
  readonly server: PriceServer;
  /** In front of Redis, for the one subscriber that will be cut off. */
  readonly proxy: TcpProxy;
  /** Used only for inspection until the last scene. */
  readonly seats: Semaphore;
  /** The TTL of every lease. */
  readonly ttlMs: number;
  readonly output: Output;
  /** Subscriber names, in request order. */
  readonly asked: string[];
}

export function member({ members }: SceneContext, name: string): WorkerHandle<Command, Report> {
  const found = members.get(name);
  if (!found) throw new Error(`there is no subscriber ${name}`);
  return found;
}

/** A pending subscription. */
export interface Subscription {
  readonly name: string;
  readonly seated: Promise<ReportOf<Report, 'seated'>>;
  readonly listening: Promise<ReportOf<Report, 'listening'>>;
}

export function subscribe(context: SceneContext, name: string): Subscription {
  const seated = context.reports.until('seated', name);
  const listening = context.reports.until('listening', name);
  context.asked.push(name);
  member(context, name).send({ do: 'subscribe' });
  return { name, seated, listening };
}

/** Subscribes, and resolves once the subscriber is queued. */
export async function queueUp(context: SceneContext, name: string): Promise<Subscription> {
  const { queueLength } = await context.seats.inspect();
  const subscription = subscribe(context, name);
  const queued = async () => (await context.seats.inspect()).queueLength > queueLength;
  await eventually(queued, { withinMs: 20_000, everyMs: 5, what: `${name} in the queue` });
  return subscription;
}

/** Ends its connection and releases its slot. */
export async function leave(context: SceneContext, name: string): Promise<ReportOf<Report, 'closed'>> {
  const closed = context.reports.until('closed', name);
  const done = context.reports.until('done', name);
  member(context, name).send({ do: 'leave' });
  await done;
  return closed;
}
