/* A worker process. Its name starts with its role. SIGTERM shuts it down gracefully. */
import { handleCommands, sendReport, workerName } from '@holdfast/example-common/worker';
import { ClosedError, Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import { type Command, DRAIN_MS, type Role, TTL_MS, type WorkerEvent } from './protocol.ts';
import { type Job, pause, pay, ROUNDS } from './roles.ts';
import { receive } from './writes.ts';

let job: Job | undefined;
let isBursting = false;
let isStopping = false;

function start({ sentinels, release }: Command & { do: 'start' }): void {
  const places = sentinels.map((port) => ({ host: '127.0.0.1', port }));
  // Find the new master quickly after a failover.
  const redis = new Redis({ sentinels: places, name: 'holdfast', sentinelRetryStrategy: () => 100 });
  redis.on('error', () => {});
  const holdfast = new Holdfast(redis, { label: workerName(), ttlMs: TTL_MS, waitMs: 20_000 });
  holdfast.on('lost', () => sendReport<WorkerEvent>({ is: 'lost' }));
  holdfast.on('warning', () => {});
  job = { holdfast, release, isStopping: () => isStopping };
  process.once('SIGTERM', async () => {
    isStopping = true;
    await holdfast.close({ drainMs: DRAIN_MS });
    redis.disconnect();
    process.disconnect();
  });
  sendReport<WorkerEvent>({ is: 'ready' });
  const role = workerName().split('-')[0] as Role;
  if (role !== 'payments') void rounds(() => ROUNDS[role](job as Job));
}

async function rounds(round: () => Promise<void>): Promise<void> {
  while (!isStopping) {
    await attempt(round);
    await pause(isBursting);
  }
}

/** Reports errors instead of exiting; the next iteration retries. */
async function attempt(round: () => Promise<void>): Promise<void> {
  await round().catch((error: Error & { code?: string }) => {
    if (!(error instanceof ClosedError))
      sendReport<WorkerEvent>({ is: 'error', code: error.code ?? error.name });
  });
}

handleCommands(async (order: Command) => {
  if (order.do === 'start') start(order);
  else if (order.do === 'hurry') isBursting = order.on;
  else if (order.do === 'hear') receive(order.write, order.isRefused);
  else if (job !== undefined) void attempt(() => pay(job as Job, order.lease));
});
