/** A saturated semaphore, with callers that wait and with callers that fail fast. */
import { type RedisProcess, startServer } from '@holdfast/testkit';
import { type Client, connect } from '../clients.ts';
import { type Contender, type Semaphore, TTL_MS } from '../libraries/contender.ts';
import { waiting, withDefaults } from '../libraries/index.ts';
import { type Part, type Row, rowOf, type Table } from '../part.ts';
import { inRounds } from '../rounds.ts';
import { median, quantile } from '../stats.ts';
import { CLOSED_LOOP_COLUMNS, CLOSED_LOOP_NOTE, closedLoopRows, WARM_UP_MS } from './closed-loop-table.ts';

const LIMIT = 5;
const CONTENDERS = 64;
const HOLD_MS = 5;

const hasSemaphore = ({ semaphore }: Contender) => semaphore !== undefined;

async function openSemaphore(contender: Contender, client: Client): Promise<Semaphore> {
  const semaphore = await contender.semaphore?.(client, { ttlMs: TTL_MS, limit: LIMIT, renew: true });
  if (semaphore === undefined) throw new Error('has no semaphore');
  return semaphore;
}

interface FailFastResult {
  readonly perSecond: number;
  readonly admittedPercent: number;
  readonly refusedP50Us: number;
  readonly refusedP99Us: number;
}

/** All callers are in this process. They retry at once when refused. */
async function failFast(semaphore: Semaphore, name: string, runMs: number): Promise<FailFastResult> {
  const refusedUs: number[] = [];
  let admitted = 0;
  const until = performance.now() + runMs;
  const loop = async () => {
    while (performance.now() < until) {
      const requestedAt = performance.now();
      const release = await semaphore.tryAcquire(name);
      if (release === undefined) refusedUs.push((performance.now() - requestedAt) * 1_000);
      else {
        admitted++;
        await new Promise((resolve) => setTimeout(resolve, HOLD_MS));
        await release();
      }
    }
  };
  await Promise.all(Array.from({ length: CONTENDERS }, loop));
  const requests = admitted + refusedUs.length;
  return {
    perSecond: (requests * 1_000) / runMs,
    admittedPercent: (admitted * 100) / requests,
    refusedP50Us: median(refusedUs),
    refusedP99Us: quantile(refusedUs, 0.99),
  };
}

async function failFastTable(server: RedisProcess, rounds: number, runMs: number): Promise<Table> {
  const clients: Client[] = [];
  const chosen = withDefaults.filter(hasSemaphore);
  const runners = await inRounds(chosen, rounds, async (contender) => {
    const client = await connect('ioredis6', server.port);
    clients.push(client);
    const semaphore = await openSemaphore(contender, client);
    return () => failFast(semaphore, `bench:fast:${contender.id}`, runMs);
  });
  for (const client of clients) client.close();
  const rows = runners.map(({ contender, measured, failed }) => {
    if (failed !== undefined) return rowOf(contender, {}, `did not run: ${failed}`);
    const over = (key: keyof FailFastResult) => median(measured.map((one) => one[key]));
    return rowOf(contender, {
      perSecond: over('perSecond'),
      admittedPercent: over('admittedPercent'),
      refusedP50Us: over('refusedP50Us'),
      refusedP99Us: over('refusedP99Us'),
    });
  });
  return {
    id: 'semaphore-fail-fast',
    title: `Limit ${LIMIT}, ${CONTENDERS} fail-fast callers in one process, held ${HOLD_MS} ms`,
    columns: [
      { id: 'perSecond', label: 'replies/s', digits: 0, better: 'more' },
      { id: 'admittedPercent', label: 'admitted, %', digits: 1 },
      { id: 'refusedP50Us', label: 'refusal p50, µs', digits: 0, better: 'less' },
      { id: 'refusedP99Us', label: 'p99', digits: 0, better: 'less' },
    ],
    rows,
    aims: [],
    notes: [],
  };
}

const waitingTable = (rows: Row[]): Table => ({
  id: 'semaphore-waiting',
  title: `Limit ${LIMIT}, ${CONTENDERS} waiters in 4 processes, held ${HOLD_MS} ms`,
  columns: CLOSED_LOOP_COLUMNS,
  rows,
  aims: [],
  notes: [CLOSED_LOOP_NOTE],
});

export const semaphore: Part = {
  id: 'semaphore',
  what: `a saturated semaphore: limit ${LIMIT}, ${CONTENDERS} callers that fail fast or wait`,
  async run({ quick, progress }) {
    await using server = await startServer();
    progress('fail fast');
    const fast = await failFastTable(server, quick ? 1 : 3, quick ? 100 : 1_000);
    const processes = quick ? 2 : 4;
    const workload = {
      kind: 'semaphore',
      processes,
      workers: CONTENDERS / processes,
      holdMs: HOLD_MS,
      warmUpMs: quick ? 150 : WARM_UP_MS,
      runMs: quick ? 200 : 1_200,
      ttlMs: TTL_MS,
      limit: LIMIT,
    } as const;
    const chosen = waiting.filter(hasSemaphore).filter(({ id }) => !quick || !id.endsWith('-best'));
    const rows = await closedLoopRows(chosen, [server], workload, quick ? 1 : 3, progress);
    return [fast, waitingTable(rows)];
  },
};
