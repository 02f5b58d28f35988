// A BullMQ worker that reports the start and the end of each job. Needs `--expose-gc`.
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { Queue, Worker } from 'bullmq';
import { shutDownGracefully } from 'holdfast/shutdown';
import { Redis } from 'ioredis';

const {
  port,
  lockPort = port,
  ttlMs,
  closesByHand,
  graceMs,
  release,
  ...options
} = JSON.parse(process.argv[2]);
// `release` is the module of an earlier version.
const { Holdfast, integration } = await import(release ? pathToFileURL(release).href : 'holdfast');
const { locked } = integration ?? (await import('holdfast/bullmq'));
const connection = { host: '127.0.0.1', port };
const redis = new Redis(lockPort, '127.0.0.1').on('error', () => {});
const holdfast = new Holdfast(redis, { prefix: 'lock', ttlMs }).on('warning', () => {});
const report = (what, fields) => process.send({ what, at: Number(process.hrtime.bigint()), ...fields });
const fetched = [];

async function lockOf({ data }) {
  fetched.push(new WeakRef(data));
  if (data.until === 'SIGTERM') {
    report('fetched');
    await once(process, 'SIGTERM');
  }
  const own = holdfast.semaphore(data.name, { limit: data.limit });
  return data.total ? holdfast.all([own, holdfast.semaphore('total', { limit: data.total })]) : own;
}

async function handler({ id, data }, { signal }) {
  report('start', { id, data });
  try {
    await sleep(data.ms ?? 1, undefined, { signal });
  } finally {
    report('end', { id });
  }
}

const queue = new Queue('work', { connection }).on('error', () => {});
const worker = new Worker('work', locked(queue, lockOf, handler), {
  connection,
  concurrency: 10,
  ...options,
});
worker.on('error', () => {});
await worker.waitUntilReady();

if (closesByHand || release)
  process.once('SIGTERM', async () => {
    await worker.close();
    await queue.close();
    await redis.quit();
    process.disconnect();
  });
else
  shutDownGracefully(holdfast, {
    // A shutdown that waits for a parked job would outlast the test.
    graceMs: graceMs ?? 600_000,
    beforeDrain: () => worker.close(),
    afterDrain: () => Promise.all([queue.close(), redis.quit()]),
  });

process.on('message', () => {
  globalThis.gc();
  report('heap', { jobs: fetched.filter((one) => one.deref()).length });
});
report('ready');
