/** A saturated lock: workers in several processes acquire it again as soon as they have released it. */
import { startServer } from '@holdfast/testkit';
import { TTL_MS } from '../libraries/contender.ts';
import { contenderOf } from '../libraries/index.ts';
import type { Part, Settings, Table } from '../part.ts';
import { CLOSED_LOOP_COLUMNS, CLOSED_LOOP_NOTE, closedLoopRows, WARM_UP_MS } from './closed-loop-table.ts';

const PROCESSES = 4;
const WORKERS = 5;

const CONTENDERS = ['holdfast', 'holdfast-turns', 'redlock5', 'redis-semaphore'].map(contenderOf);

async function measure({ quick, progress }: Settings): Promise<Table> {
  await using server = await startServer();
  const workload = {
    kind: 'lock',
    processes: quick ? 2 : PROCESSES,
    workers: WORKERS,
    holdMs: 0,
    warmUpMs: quick ? 150 : WARM_UP_MS,
    runMs: quick ? 200 : 1_000,
    ttlMs: TTL_MS,
    limit: 1,
  } as const;
  return {
    id: 'tight-loop',
    title: `One saturated lock, ${PROCESSES} processes × ${WORKERS} workers, released at once`,
    columns: CLOSED_LOOP_COLUMNS.filter((column) => column.id !== 'use'),
    rows: await closedLoopRows(CONTENDERS, [server], workload, quick ? 1 : 3, progress),
    aims: [],
    notes: [CLOSED_LOOP_NOTE],
  };
}

export const tightLoop: Part = {
  id: 'tight-loop',
  what: 'one saturated lock that is released at once: the worst case for a FIFO queue',
  async run(settings) {
    return [await measure(settings)];
  },
};
