/* A worker process: opens its own connection, then runs tasks on command. */
import { handleCommands, sendReport, workerName } from '@holdfast/example-common/worker';
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import type { Command, WorkerEvent } from './protocol.ts';
import { Tasks } from './tasks.ts';

let tasks: Tasks | undefined;

async function open({ url, prefix, database }: Command & { do: 'open' }): Promise<void> {
  const redis = new Redis(url);
  redis.on('error', () => {}); // a command that fails is reported; ioredis would print each attempt
  await Promise.all([redis.ping(), fetch(database, { method: 'HEAD' })]);
  const holdfast = new Holdfast(redis, { prefix, label: `worker ${workerName()}` });
  holdfast.on('lost', ({ reason }) => sendReport<WorkerEvent>({ is: 'lost', reason }));
  tasks = new Tasks({ database, holdfast });
  sendReport<WorkerEvent>({ is: 'ready' });
}

function configure(limit: number): void {
  if (tasks) tasks.limit = limit;
  sendReport<WorkerEvent>({ is: 'configured' });
}

handleCommands(async (order: Command) => {
  if (order.do === 'open') await open(order);
  else if (order.do === 'configure') configure(order.limit);
  else if (order.do === 'stop') tasks?.stop();
  else sendReport<WorkerEvent>({ is: 'stopped', queries: (await tasks?.run(order.tasks)) ?? 0 });
});
