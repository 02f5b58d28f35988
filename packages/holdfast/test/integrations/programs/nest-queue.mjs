// Shuts down a NestJS application whose BullMQ worker has a backlog, and prints what became of the jobs.
import { setTimeout as sleep } from 'node:timers/promises';
import { BullModule, Processor, WorkerHost } from '@nestjs/bullmq';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Queue, Worker } from 'bullmq';
import { Holdfast } from 'holdfast';
import { HoldfastModule, Locked } from 'holdfast/nestjs';
import { Redis } from 'ioredis';

const LONG = 600_000;
const { port, source, direct, hook, awaitsJob, drainMs = LONG } = JSON.parse(process.argv[2]);
const connection = { host: '127.0.0.1', port };
const settings = { connection, concurrency: 4 };
const client = new Redis(connection);
const database = new Redis(connection);
let closing;
let begun = 0;

async function charge() {
  while (!closing) await sleep(5);
  const holder = await database.get('account');
  await sleep(100);
  if (!holder || holder !== (await database.get('account'))) throw new Error('ran without its lock');
}

class Payments extends WorkerHost {
  async process() {
    begun++;
    await (direct ? app.get(Holdfast).lock('account').use(charge) : this.charge());
    await database.incr('receipts');
  }
  async charge() {
    await charge();
  }
}
const method = Object.getOwnPropertyDescriptor(Payments.prototype, 'charge');
Locked('account')(Payments.prototype, 'charge', method);
Object.defineProperty(Payments.prototype, 'charge', method);
if (source === 'processor') Processor('payments', settings)(Payments);

const own =
  source === 'processor' ? undefined : new Worker('payments', () => app.get(Payments).process(), settings);
const resources = {
  // A worker that only a closure knows stands for any queue that Holdfast cannot pause.
  worker: source === 'field' ? own : undefined,
  async [hook]() {
    while (awaitsJob && (await queue.getCompletedCount()) < 40) await sleep(5);
    await own?.close();
    database.disconnect();
  },
};

class App {}
Module({
  imports: [
    BullModule.forRoot({ connection }),
    BullModule.registerQueue({ name: 'payments' }),
    HoldfastModule.forRoot({
      prefix: false,
      client,
      drainMs,
      ttlMs: LONG,
      waitMs: LONG,
      commandTimeoutMs: 10_000,
    }),
  ],
  providers: [Payments, { provide: 'resources', useValue: resources }],
})(App);
const app = await NestFactory.createApplicationContext(App, { logger: false });
const queue = new Queue('payments', { connection });
await queue.addBulk(Array(40).fill({ name: 'payment', data: {} }));
while ((await app.get(Holdfast).inspect('account')).queueLength < 3) await sleep(5);
closing = app.close();
await closing;
const failures = (await queue.getFailed()).map((job) => job.failedReason);
const counts = await queue.getJobCounts();
// BullMQ 5.34 leaves a job active, without beginning it, if it arrives while the worker is closing.
console.log(JSON.stringify({ ...counts, failures, unfinished: begun - counts.completed }));
await queue.close();
client.disconnect();
database.disconnect();
