/* A subscriber process: opens its own connection to Redis, then handles commands from the parent. */
import { handleCommands, sendReport, workerName } from '@holdfast/example-common/worker';
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import type { Command, WorkerEvent } from './protocol.ts';
import { Subscriber } from './subscriber.ts';

let subscriber: Subscriber | undefined;

async function open({ url, servername, ttlMs, prefix, stream }: Command & { do: 'open' }): Promise<void> {
  const redis = servername ? new Redis(url, { tls: { servername } }) : new Redis(url);
  redis.on('error', () => {}); // a command that fails is reported; ioredis would print each attempt
  // Warm up both clients: on a busy machine, lazy loading can take longer than the TTL.
  await Promise.all([redis.ping(), fetch(stream, { method: 'HEAD' })]);
  const name = workerName();
  const label = `subscriber ${name}`;
  // A subscriber that cannot reach Redis should not wait long for the reply to its release.
  const holdfast = new Holdfast(redis, { prefix, label, commandTimeoutMs: Math.ceil(ttlMs / 2) });
  subscriber = new Subscriber({ name, stream, ttlMs, holdfast });
  sendReport<WorkerEvent>({ is: 'ready' });
}

handleCommands(async (order: Command) => {
  if (order.do === 'open') await open(order);
  else if (order.do === 'subscribe') await subscriber?.subscribe();
  else subscriber?.end();
});
sendReport<WorkerEvent>({ is: 'started' });
