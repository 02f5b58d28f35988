/** Callers that arrive at random at a small semaphore, and at a large one that is nearly saturated. */
import { startServer } from '@holdfast/testkit';
import { nowMs } from '../../clock.ts';
import { originalId } from '../../libraries/contender.ts';
import { headliners } from '../../libraries/index.ts';
import { startLink } from '../../link/link.ts';
import { atMost, type Part, type Row, ratioOf, type Settings, type Table } from '../../part.ts';
import { Pool } from '../../pool.ts';
import { inRounds, summaryRow } from '../../rounds.ts';
import { scheduleOf } from '../overload/schedule.ts';
import type { Assignment, Job } from './busy-semaphore-worker.ts';
import { type Call, COLUMNS, figuresOf } from './figures.ts';

interface Workload {
  readonly limit: number;
  readonly workMs: number;
  /** The share of the time in which the permits would be in use if passing them on took no time. */
  readonly load: number;
  readonly runMs: number;
}

const WORKLOADS: readonly Workload[] = [
  { limit: 5, workMs: 50, load: 0.7, runMs: 8_000 },
  { limit: 100, workMs: 200, load: 0.95, runMs: 15_000 },
];
const FULL = { processes: 3, rounds: 3 };
const QUICK = { processes: 1, rounds: 1, runMs: 300 };
/** Shorter work at the same load gives V8 more calls to optimise for, including calls that wait. */
const WARM_UP = { speedUp: 2, runMs: 4_000 };
/** The time for a job to reach the workers. */
const LEAD_MS = 100;

async function measure(port: number, workload: Workload, { quick, progress }: Settings): Promise<Row[]> {
  const { limit, load } = workload;
  const { processes, rounds } = quick ? QUICK : FULL;
  const runners = await inRounds(
    headliners.filter(({ semaphore }) => semaphore),
    rounds,
    async ({ id, label }, own) => {
      const common = { port, limit, contender: originalId(id) };
      const assignments = Array.from({ length: processes }, (_, index) => ({ ...common, index }));
      const pool = own(
        new Pool<Assignment, Job, Call[]>('parts/busy-semaphore/busy-semaphore-worker.js', assignments),
      );
      const run = async ({ workMs, runMs }: Pick<Workload, 'workMs' | 'runMs'>, seed?: number) => {
        const arrivals = scheduleOf((load * limit * 1_000) / workMs, runMs, processes, seed);
        const calls = await pool.run({ name: `${id}:${limit}`, from: nowMs() + LEAD_MS, workMs, arrivals });
        return figuresOf(calls.flat(), limit);
      };
      await pool.ready;
      if (!quick) await run({ workMs: workload.workMs / WARM_UP.speedUp, runMs: WARM_UP.runMs });
      let round = 0;
      return () => {
        progress(`limit ${limit}, ${label}, round ${++round} of ${rounds}`);
        // Near saturation, a few bursts decide the waits, so each round has its own seed.
        return run(quick ? { ...workload, runMs: QUICK.runMs } : workload, round);
      };
    },
    0,
  );
  return runners.map((runner) => summaryRow(runner, (figures) => figures));
}

function tableOf({ limit, workMs, load }: Workload, rows: Row[]): Table {
  const ratio = ratioOf(rows, 'holdfast', 'redis-semaphore', 'mean');
  return {
    id: `busy-semaphore-${limit}`,
    title: `A busy semaphore: limit ${limit}, ${workMs} ms of work, ${load * 100} % load`,
    columns: COLUMNS,
    rows,
    aims: [atMost(`busy semaphore, limit ${limit}: mean wait / redis-semaphore`, ratio, 1)],
    notes: [
      'The idle gap is the mean time from the end of one holder’s work to the start of the next one’s, while callers wait.',
    ],
  };
}

export const busySemaphore: Part = {
  id: 'busy-semaphore',
  what: 'a semaphore with random arrivals: waits, and the idle gap of a permit',
  async run(settings) {
    await using server = await startServer();
    await using link = await startLink(server.port);
    const tables: Table[] = [];
    for (const workload of WORKLOADS)
      tables.push(tableOf(workload, await measure(link.ports.lan, workload, settings)));
    return tables;
  },
};
