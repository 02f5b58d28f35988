/** The time from a crash to the next grant. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type RedisProcess, startServer, startWorker, type Worker } from '@holdfast/testkit';
import { nowMs } from '../clock.ts';
import { next } from '../closed-loop/closed-loop.ts';
import { type Contender, messageOf } from '../libraries/contender.ts';
import { waiting } from '../libraries/index.ts';
import { type Part, type Row, rowOf, type Table } from '../part.ts';
import { median } from '../stats.ts';

/** Handed to a worker when it starts. */
export interface Assignment {
  readonly port: number;
  readonly contender: string;
  readonly name: string;
  readonly ttlMs: number;
}

interface Trial {
  readonly server: RedisProcess;
  readonly contender: Contender;
  readonly ttlMs: number;
}

const SCRIPT = new URL('../../dist/parts/recovery-worker.js', import.meta.url);
const START_WITHIN_MS = 60_000;
/** Time for a waiter to join the queue or start polling. */
const SETTLE_MS = 150;
let trials = 0;

/** Waits for the lock no longer than this. */
const timeoutMs = (ttlMs: number) => ttlMs * 3 + 2_000;

/** Starts `count` processes on a new lock. The first holds it, and the others wait. */
async function startWorkers(trial: Trial, count: number): Promise<Worker[]> {
  const { server, contender, ttlMs } = trial;
  const name = `bench:recovery:${contender.id}:${++trials}`;
  const ASSIGNMENT = JSON.stringify({
    port: server.port,
    contender: contender.id,
    name,
    ttlMs,
  } satisfies Assignment);
  const workers = Array.from({ length: count }, () => startWorker(SCRIPT, { env: { ASSIGNMENT } }));
  try {
    await Promise.all(workers.map((worker) => next(worker, 'ready', START_WITHIN_MS)));
    for (const [i, worker] of workers.entries()) {
      worker.send('acquire');
      await next(worker, i === 0 ? 'acquired' : 'acquiring', START_WITHIN_MS);
      if (i > 0) await sleep(SETTLE_MS);
    }
    return workers;
  } catch (error) {
    await Promise.all(workers.map((worker) => worker.kill9()));
    throw error;
  }
}

type Fault = (trial: Trial, workers: readonly Worker[]) => Promise<{ readonly since: number }>;

/** The time in ms from the fault until the last worker has the lock. */
async function recover(trial: Trial, count: number, inject: Fault): Promise<number> {
  const workers = await startWorkers(trial, count);
  try {
    const { since } = await inject(trial, workers);
    const last = workers.at(-1);
    if (last === undefined) throw new Error('no waiter');
    const withinMs = timeoutMs(trial.ttlMs);
    const got = next(last, 'acquired', withinMs) as Promise<{ at: number }>;
    const { at } = await got.catch((error: unknown) => {
      throw last.running ? new Error(`not within ${withinMs / 1_000} s`) : error;
    });
    // The worker may notice a restart before we do.
    return Math.max(0, at - since);
  } finally {
    await Promise.all(workers.map((worker) => worker.kill9()));
  }
}

const killHolder: Fault = async (_, [holder]) => {
  const since = nowMs();
  await holder?.kill9();
  return { since };
};

const killWaiter: Fault = async (_, [holder, waiter]) => {
  await waiter?.kill9();
  const since = nowMs();
  holder?.send('release');
  return { since };
};

/** Counts from when the server is back. It has lost the lock. */
const restartServer: Fault = async ({ server }) => {
  await server.kill9();
  await server.start();
  return { since: nowMs() };
};

const FAULTS = [
  { id: 'holder', count: 2, inject: killHolder },
  { id: 'waiter', count: 3, inject: killWaiter },
  { id: 'restart', count: 2, inject: restartServer },
] as const;

async function rowFor(trial: Trial, rounds: number): Promise<Row> {
  const figures: Record<string, number> = {};
  const remarks: string[] = [];
  for (const { id, count, inject } of FAULTS) {
    const measured: number[] = [];
    for (let i = 0; i < rounds; i++) {
      const outcome = await recover(trial, count, inject).catch(messageOf);
      if (typeof outcome === 'number') measured.push(outcome);
      else {
        remarks.push(`${id}: ${outcome.slice(0, 120)}`);
        break;
      }
    }
    figures[id] = measured.length === rounds ? median(measured) : Number.NaN;
  }
  return rowOf(trial.contender, figures, remarks.join('; '));
}

const tableOf = (ttlMs: number, rows: Row[]): Table => ({
  id: 'recovery',
  title: `Time to the next grant, ttl ${ttlMs.toLocaleString('en-US')} ms`,
  columns: [
    { id: 'holder', label: 'holder killed, ms', digits: 0 },
    { id: 'waiter', label: 'a waiter ahead killed, then released, ms', digits: 0, better: 'less' },
    { id: 'restart', label: 'server restarted, ms', digits: 0, better: 'less' },
  ],
  rows,
  aims: [],
  notes: [
    'Counted from the kill, from the release call, and from when the server is back (without persistence). A renewing holder dies with between two thirds and all of its ttl left, so differences of that size are chance. Holdfast then adds its cooldown, which is half of the ttl. A library that gives up is called again.',
  ],
});

export const recovery: Part = {
  id: 'recovery',
  what: 'holder killed, waiter killed, server restarted: until the next grant',
  async run({ quick, progress }) {
    const ttlMs = quick ? 300 : 1_000;
    const rows: Row[] = [];
    await using server = await startServer();
    for (const contender of waiting.filter(({ role }) => !quick || role === 'holdfast')) {
      progress(contender.label);
      if (contender.lock) rows.push(await rowFor({ server, contender, ttlMs }, quick ? 1 : 2));
    }
    return [tableOf(ttlMs, rows)];
  },
};
