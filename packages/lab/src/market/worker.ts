/** The process of one lister or buyer. */
import { Redis } from 'ioredis';
import { buyer } from './buyer.ts';
import { lister } from './lister.ts';
import type { Assignment, FromWorker, Go, Journal } from './protocol.ts';
import { createStrategy } from './strategies/index.ts';
import { Tally } from './tally.ts';

const assignment = JSON.parse(process.env.ASSIGNMENT ?? '{}') as Assignment;
const redis = new Redis({ host: '127.0.0.1', port: assignment.port });
let commands = 0;

/** Counts the commands in the client, since the server's own count includes the commands inside scripts. */
const send = redis.sendCommand.bind(redis);
redis.sendCommand = (...args) => {
  commands++;
  return send(...args);
};

function sendToParent(message: FromWorker): Promise<void> {
  return new Promise((resolve) => process.send?.(message, undefined, undefined, () => resolve()));
}

async function run({ warmUpMs, runMs }: Go): Promise<void> {
  const tally = new Tally(warmUpMs, runMs);
  const strategy = createStrategy(assignment.way, { redis, retried: tally.retried });
  const startedAt = process.cpuUsage();
  commands = 0;
  const journal = await (assignment.role === 'lister' ? lister : buyer)(redis, strategy, tally, assignment);
  const { user, system } = process.cpuUsage(startedAt);
  await sendToParent({ type: 'done', journal, measured: measured(tally, journal, (user + system) / 1_000) });
  await strategy.close();
  process.disconnect();
}

function measured({ done, waitsMs, retries, gone, late }: Tally, journal: Journal, cpuMs: number) {
  const operations = journal.listed.length + journal.bought.length;
  return { role: assignment.role, done, waitsMs, retries, gone, late, commands, operations, cpuMs };
}

// The parent process has ended, or this worker is done and has disconnected itself.
process.once('disconnect', () => process.exit());
process.once('message', (go: Go) => void run(go));
await redis.ping();
await sendToParent({ type: 'ready' });
