/**
 * Replays the same arrivals with each library. Waits count from the planned arrival, so that a stall cannot
 * hide the requests behind it.
 */
import { startServer } from '@holdfast/testkit';
import { nowMs } from '../clock.ts';
import { countOverlaps } from '../closed-loop/summary.ts';
import type { Contender } from '../libraries/contender.ts';
import { NETWORK_LABELS, type Network, startLink } from '../link/link.ts';
import { type Column, type Row, rowOf, type Settings, type Table } from '../part.ts';
import { Pool } from '../pool.ts';
import { mean, median, quantile, sum } from '../stats.ts';
import { idealQueue, type Served } from './ideal-queue.ts';
import { type Arrival, scheduleOf, type Traffic } from '../parts/overload/schedule.ts';

export interface Workload extends Traffic {
  readonly id: string;
  readonly title: string;
  readonly holdMs: number;
  /** How many libraries run at the same time, each on its own names. They mostly sleep. */
  readonly atOnce: number;
}

export interface Assignment {
  readonly port: number;
  readonly index: number;
  readonly contenders: readonly string[];
  readonly limit: number;
  /** Calls per lane. */
  readonly warmUps: number;
}

export interface Job {
  readonly starts: readonly { readonly contender: string; readonly from: number }[];
  readonly arrivals: readonly Arrival[];
  readonly holdMs: number;
}

export interface Replay {
  readonly served: readonly Served[];
  readonly errors: number;
  readonly failed?: string;
}

export interface Report {
  /** In the order of `Job.starts`. */
  readonly replays: readonly Replay[];
  readonly roundTripsMs: readonly number[];
}

interface Setup {
  readonly network: Network;
  readonly contenders: readonly Contender[];
  readonly limit: number;
}

/** Libraries start this far apart, so that their arrivals do not coincide. */
const STAGGER_MS = 37;
const QUICK = { runMs: 100, atOnce: 100 };
const IDEAL = { id: 'ideal', label: 'ideal queue', role: 'floor' } as const;

const COLUMNS: readonly Column[] = [
  { id: 'mean', label: 'mean wait, ms', digits: 1, better: 'less' },
  { id: 'p50', label: 'p50, ms', digits: 1, better: 'less' },
  { id: 'p99', label: 'p99, ms', digits: 0, better: 'less' },
  { id: 'max', label: 'max, ms', digits: 0, better: 'less' },
  { id: 'roundTrip', label: 'round trip, ms', digits: 2 },
];

export async function openLoopTables(
  setup: Setup,
  workloads: readonly Workload[],
  { quick, progress }: Settings,
): Promise<Table[]> {
  const { network, contenders, limit } = setup;
  const processes = quick ? 2 : 4;
  await using server = await startServer();
  await using link = await startLink(server.port);
  const common = {
    port: link.ports[network],
    contenders: contenders.map(({ id }) => id),
    limit,
    warmUps: quick ? 1 : 150,
  };
  const assignments = Array.from({ length: processes }, (_, index) => ({ ...common, index }));
  await using pool = new Pool<Assignment, Job, Report>('open-loop/open-loop-worker.js', assignments);
  await pool.ready;
  const tables: Table[] = [];
  for (const full of workloads) {
    const workload = quick ? { ...full, ...QUICK } : full;
    const title = `${workload.title}, ${NETWORK_LABELS[network]}`;
    progress(title);
    const arrivals = scheduleOf(workload, processes);
    const rows: Row[] = [];
    for (let first = 0; first < contenders.length; first += workload.atOnce) {
      const group = contenders.slice(first, first + workload.atOnce);
      const starts = group.map(({ id }, i) => ({ contender: id, from: nowMs() + (i + 1) * STAGGER_MS }));
      rows.push(...rowsOf(group, await pool.run({ starts, arrivals, holdMs: workload.holdMs }), limit));
    }
    const notes = [
      `${arrivals.length} requests in ${workload.runMs / 1_000} s, each held for ${workload.holdMs} ms.`,
    ];
    tables.push({ id: `${workload.id}-${network}`, title, columns: COLUMNS, rows, aims: [], notes });
  }
  return tables;
}

function rowsOf(group: readonly Contender[], reports: readonly Report[], limit: number): Row[] {
  const roundTrip = median(reports.flatMap(({ roundTripsMs }) => roundTripsMs));
  const figuresOf = (served: readonly Served[]) => {
    const waits = served.map(({ at, acquiredAt }) => acquiredAt - at);
    return {
      mean: mean(waits),
      p50: median(waits),
      p99: quantile(waits, 0.99),
      max: quantile(waits, 1),
      roundTrip,
    };
  };
  return group.flatMap((contender, i) => {
    const replays = reports.flatMap((report) => report.replays[i] ?? []);
    const failed = replays.find((one) => one.failed !== undefined)?.failed;
    if (failed !== undefined) return rowOf(contender, {}, `did not run: ${failed}`);
    const served = replays.flatMap((one) => one.served);
    const errors = sum(replays.map((one) => one.errors));
    const holds = served.filter(({ acquiredAt, releasedAt }) => releasedAt > acquiredAt);
    const cutOff = served.length - holds.length;
    const overlaps = overlapsIn(holds, limit);
    const remarks = [
      errors > 0 && `gave up ${errors} times`,
      cutOff > 0 && `${cutOff} waits cut off`,
      overlaps > 0 && `${overlaps} OVERLAPS`,
    ];
    const row = rowOf(contender, figuresOf(served), remarks.filter(Boolean).join(', '));
    return contender.id === 'holdfast'
      ? [rowOf(IDEAL, figuresOf(idealQueue(served, limit, roundTrip))), row]
      : row;
  });
}

function overlapsIn(served: readonly Served[], limit: number): number {
  const holdsOf = (name: number) =>
    served.filter((one) => one.name === name).map((one) => [one.acquiredAt, one.releasedAt] as const);
  return sum([...new Set(served.map(({ name }) => name))].map((name) => countOverlaps(holdsOf(name), limit)));
}
