import { startServer } from '@holdfast/testkit';
import {
  type ClosedLoop,
  type ClosedLoopResult,
  type Outcome,
  runClosedLoop,
} from '../../closed-loop/closed-loop.ts';
import type { Contender } from '../../libraries/contender.ts';
import { bestConfigured } from '../../libraries/index.ts';
import { type Row, rowOf, type Settings, type Table } from '../../part.ts';
import { median } from '../../stats.ts';
import { sizeColumn } from './sizes.ts';

/** With more waiters, the other libraries spend all their time retrying. */
const MAX_POLLING_WAITERS = 1_000;
/** A lower bound on the rate at which waiters join the queue. */
const JOIN_PER_MS = 2;

/** All waiters are in one process. Each releases at once and rejoins the queue. */
const workloadOf = (workers: number, quick: boolean): ClosedLoop => ({
  kind: 'lock',
  processes: 1,
  workers,
  holdMs: 0,
  warmUpMs: (quick ? 100 : 400) + workers / JOIN_PER_MS,
  runMs: quick ? 150 : 1_200,
  ttlMs: 60_000,
  limit: 1,
});

interface Sample {
  readonly contender: Contender;
  readonly size: number;
  readonly outcome: Outcome<ClosedLoopResult>;
}

export async function waitersTables({ quick, progress }: Settings): Promise<Table[]> {
  const sizes = quick ? [10, 100] : [10, 100, 1_000, 10_000];
  const contenders = bestConfigured.filter(({ role }) => role === 'holdfast' || (role === 'rival' && !quick));
  const measured: Sample[] = [];
  await using server = await startServer();
  for (let round = 0; round < (quick ? 1 : 3); round++)
    for (const contender of contenders)
      for (const size of sizes) {
        if (contender.role === 'rival' && (round > 0 || size > MAX_POLLING_WAITERS || size === 100)) continue;
        progress(`${contender.label}, ${size} waiters`);
        const outcome = await runClosedLoop(contender, [server], workloadOf(size, quick));
        measured.push({ contender, size, outcome });
      }
  return [serverTable(contenders, measured, sizes), timeTable(contenders, measured, sizes)];
}

function serverTable(contenders: readonly Contender[], measured: readonly Sample[], sizes: number[]): Table {
  const rows = rowsOf(contenders, measured, sizes, ({ serverUs }) => serverUs);
  return {
    id: 'growth-waiters',
    title: 'Server CPU of one acquire + release in µs, by the number of waiters for one lock',
    columns: sizes.map((size) => sizeColumn(size, 0)),
    rows,
    aims: [],
    notes: [
      `All waiters are in one process and release at once. Other libraries use their best settings, and stop at ${MAX_POLLING_WAITERS.toLocaleString('en-US')}: they poll, or all retry after each release.`,
    ],
  };
}

function timeTable(contenders: readonly Contender[], measured: readonly Sample[], sizes: number[]): Table {
  const rows = rowsOf(contenders, measured, sizes, ({ perSecond }) => 1e6 / perSecond);
  return {
    id: 'growth-waiters-time',
    title: 'From one grant to the next in µs, by the number of waiters for one lock',
    columns: sizes.map((size) => sizeColumn(size, 0)),
    rows,
    aims: [],
    notes: [],
  };
}

function rowsOf(
  contenders: readonly Contender[],
  measured: readonly Sample[],
  sizes: readonly number[],
  figureOf: (crowded: ClosedLoopResult) => number,
): Row[] {
  return contenders.map((contender): Row => {
    const own = measured.filter((one) => one.contender === contender);
    const of = (size: number) =>
      own.flatMap((one) =>
        one.size === size && 'measured' in one.outcome ? [figureOf(one.outcome.measured)] : [],
      );
    const figures = Object.fromEntries(sizes.map((size) => [size, median(of(size))]));
    const remarks = own.flatMap(({ size, outcome }) => {
      if ('failed' in outcome) return [`${size} waiters: ${outcome.failed}`];
      return outcome.measured.acquisitions === 0 ? [`${size} waiters: no grant while it was measured`] : [];
    });
    return rowOf(contender, figures, remarks[0]);
  });
}
