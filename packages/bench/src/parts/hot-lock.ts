/** One hot lock: workers in several processes take it, hold it, give it back, again and again. */
import { startServer } from '@holdfast/testkit';
import { TTL_MS } from '../libraries/contender.ts';
import { waiting } from '../libraries/index.ts';
import {
  aim,
  atLeast,
  bestOther,
  figureOf,
  type Part,
  type Row,
  ratioToBest,
  type Table,
  type Target,
} from '../part.ts';
import { CLOSED_LOOP_COLUMNS, CLOSED_LOOP_NOTE, closedLoopRows, WARM_UP_MS } from './closed-loop-table.ts';

const PROCESSES = 4;
const WORKERS = 5;
/** Long enough for every worker to get it several times. */
const HOLDS = [
  { holdMs: 0, runMs: 800, rounds: 3 },
  { holdMs: 2, runMs: 1_000, rounds: 3 },
  { holdMs: 20, runMs: 2_200, rounds: 2 },
];
const FAIR = 0.99;
const TURNS = 'holdfast-turns';
const QUICK = ['polling', 'holdfast', TURNS, 'redlock-universal'];

/** What is not held at all is not in use: there the grants are counted. */
const measureOf = (holdMs: number) =>
  holdMs === 0 ? { id: 'perSecond', label: 'grants per second' } : { id: 'use', label: 'use of the lock' };

/** For whoever wants as much of the lock as can be had: beside the bare commands, the best rival, and the best one that is fair. */
function crowdAims(holdMs: number, rows: readonly Row[]): Target[] {
  const { id, label } = measureOf(holdMs);
  const named = `held ${holdMs} ms, localTurns`;
  const of = (column: string, whose = TURNS) => figureOf(rows, whose, column);
  const best = bestOther(rows, id, 'more')?.row;
  const who = best && ` (${best.label}, Jain ${(best.figures.jain ?? 0).toFixed(2)})`;
  const fair = rows.filter(({ role, figures }) => role !== 'rival' || (figures.jain ?? 0) >= FAIR);
  return [
    atLeast(`${named}: ${label} / bare commands, asked again every 1 ms`, of(id) / of(id, 'polling'), 1),
    atLeast(`${named}: ${label} / best rival${who ?? ''}`, ratioToBest(rows, id, 'more', TURNS), 1),
    atLeast(`${named}: ${label} / best rival with Jain ≥ ${FAIR}`, ratioToBest(fair, id, 'more', TURNS), 1),
    aim(`${named}: p99 wait / that of the best rival`, of('p99') / of('p99', best?.id), 0.2),
    atLeast(`${named}: Jain fairness`, of('jain'), FAIR, ''),
  ];
}

function tableOf(holdMs: number, rows: Row[]): Table {
  const of = (column: string) => figureOf(rows, 'holdfast', column);
  const named = `held ${holdMs} ms`;
  return {
    id: `hot-lock-${holdMs}`,
    title: `One lock, ${PROCESSES} processes × ${WORKERS} workers, ${named}`,
    columns: CLOSED_LOOP_COLUMNS.filter(({ id }) => id !== 'use' || holdMs > 0),
    rows,
    aims: [
      ...crowdAims(holdMs, rows),
      atLeast(`${named}: Jain fairness`, of('jain'), FAIR, ''),
      // A tenth: whose acquire lies in the window and whose release does not is worth a hundredth.
      aim(`${named}: commands per acquisition`, Math.round(of('commands') * 10) / 10, 2, ''),
      aim(`${named}: p99 wait / median wait`, of('p99') / of('p50'), 1.5),
    ],
    notes: [CLOSED_LOOP_NOTE],
    chart: measureOf(holdMs).id,
  };
}

export const hotLock: Part = {
  id: 'hot-lock',
  what: `one hot lock, ${PROCESSES} processes × ${WORKERS} workers, held ${HOLDS.map(({ holdMs }) => holdMs).join(', ')} ms`,
  async run({ quick, progress }) {
    await using server = await startServer();
    const tables: Table[] = [];
    for (const { holdMs, runMs, rounds } of quick ? HOLDS.slice(1, 2) : HOLDS) {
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
      const chosen = waiting.filter(({ id }) => !quick || QUICK.includes(id));
      tables.push(
        tableOf(holdMs, await closedLoopRows(chosen, [server], workload, quick ? 1 : rounds, progress)),
      );
    }
    return tables;
  },
};
