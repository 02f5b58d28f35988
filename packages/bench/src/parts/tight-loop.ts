/** A saturated lock: workers in several processes acquire it again as soon as they have released it. */
import { startServer } from '@holdfast/testkit';
import { type Contender, TTL_MS } from '../libraries/contender.ts';
import { contenderOf, waiting } from '../libraries/index.ts';
import type { Part, Settings, Table } from '../part.ts';
import { CLOSED_LOOP_COLUMNS, CLOSED_LOOP_NOTE, closedLoopRows, WARM_UP_MS } from './closed-loop-table.ts';

const PROCESSES = 4;
const WORKERS = 5;

interface Size {
  readonly holdMs: number;
  /** Long enough for every worker to get the lock several times. */
  readonly runMs: number;
  readonly rounds: number;
}

const SIZES: readonly Size[] = [
  { holdMs: 0, runMs: 800, rounds: 3 },
  { holdMs: 2, runMs: 1_000, rounds: 3 },
  { holdMs: 20, runMs: 2_200, rounds: 2 },
];

async function measure(
  id: string,
  contenders: readonly Contender[],
  { holdMs, runMs, rounds }: Size,
  { quick, progress }: Settings,
): Promise<Table> {
  await using server = await startServer();
  const workload = {
    kind: 'lock',
    processes: quick ? 2 : PROCESSES,
    workers: WORKERS,
    holdMs,
    warmUpMs: quick ? 150 : WARM_UP_MS,
    runMs: quick ? 200 : runMs,
    ttlMs: TTL_MS,
    limit: 1,
  } as const;
  return {
    id,
    title: `One saturated lock, ${PROCESSES} processes × ${WORKERS} workers, held ${holdMs} ms`,
    columns: CLOSED_LOOP_COLUMNS.filter((column) => column.id !== 'use' || holdMs > 0),
    rows: await closedLoopRows(contenders, [server], workload, quick ? 1 : rounds, progress),
    aims: [],
    notes: [CLOSED_LOOP_NOTE],
  };
}

export const hotLock: Part = {
  id: 'hot-lock',
  what: `one saturated lock with every library, held ${SIZES.map(({ holdMs }) => holdMs).join(', ')} ms`,
  async run(settings) {
    const contenders = settings.quick ? ['polling', 'holdfast'].map(contenderOf) : waiting;
    const tables: Table[] = [];
    for (const size of settings.quick ? SIZES.slice(1, 2) : SIZES)
      tables.push(await measure(`hot-lock-${size.holdMs}`, contenders, size, settings));
    return tables;
  },
};

export const tightLoop: Part = {
  id: 'tight-loop',
  what: 'one saturated lock that is released at once: the worst case for a FIFO queue',
  async run(settings) {
    const contenders = ['holdfast', 'holdfast-turns', 'redlock5', 'redis-semaphore'].map(contenderOf);
    return [await measure('tight-loop', contenders, { holdMs: 0, runMs: 1_000, rounds: 1 }, settings)];
  },
};
