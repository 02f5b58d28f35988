/** The entries for programs of other libraries: beside Holdfast's own API for a free lock, and beside the originals where many want one lock. */
import { type RedisProcess, startServer } from '@holdfast/testkit';
import { connect } from '../clients.ts';
import { type Contender, TTL_MS } from '../libraries/contender.ts';
import {
  dropIns as all,
  dropInRedisSemaphore,
  dropInRedlock,
  dropInRedlock4,
  unrenewed,
} from '../libraries/drop-ins.ts';
import { holdfast } from '../libraries/holdfast.ts';
import { redisSemaphore } from '../libraries/redis-semaphore.ts';
import { redlock4 } from '../libraries/redlock4.ts';
import { redlock5 } from '../libraries/redlock5.ts';
import { aim, atLeast, figureOf, type Part, type Row, rowOf, type Table, type Target } from '../part.ts';
import { inRounds } from '../rounds.ts';
import { median } from '../stats.ts';
import { CLOSED_LOOP_COLUMNS, CLOSED_LOOP_NOTE, closedLoopRows, WARM_UP_MS } from './closed-loop-table.ts';

interface Pair {
  readonly dropIn: Contender;
  readonly original: Contender;
  /** The same with Holdfast's own API. */
  readonly native: Contender;
}

const PAIRS: readonly Pair[] = [
  { dropIn: dropInRedlock, original: redlock5, native: unrenewed },
  { dropIn: dropInRedlock4, original: redlock4, native: unrenewed },
  { dropIn: dropInRedisSemaphore, original: redisSemaphore, native: holdfast },
];

/** µs of one acquire + release, by round. */
async function freeLock(server: RedisProcess, rounds: number, pairs: number) {
  const clients: { close(): void }[] = [];
  const contenders = [holdfast, ...all, ...PAIRS.map(({ original }) => original)];
  const runners = await inRounds(contenders, rounds, async (contender) => {
    const client = await connect('ioredis5', server.port);
    clients.push(client);
    const lock = await contender.lock?.(client, { ttlMs: TTL_MS });
    if (lock === undefined) throw new Error('has no lock on one server');
    return async () => {
      const startedAt = performance.now();
      for (let i = 0; i < pairs; i++) await (await lock.acquire(`bench:free:${contender.id}`))();
      return ((performance.now() - startedAt) * 1_000) / pairs;
    };
  });
  for (const client of clients) client.close();
  return runners;
}

async function freeTable(server: RedisProcess, rounds: number, pairs: number): Promise<Table> {
  const runners = await freeLock(server, rounds, pairs);
  const seenOf = (one: Contender) => runners.find(({ contender }) => contender === one)?.measured ?? [];
  const toNative = (one: Contender) => {
    const native = seenOf(PAIRS.find(({ dropIn }) => dropIn === one)?.native ?? one);
    return median(seenOf(one).map((us, i) => us / (native[i] ?? Number.NaN)));
  };
  const isDropIn = (one: Contender) => PAIRS.some(({ dropIn }) => dropIn === one);
  const rows = runners.map(({ contender, measured, failed }) => {
    const ratio = isDropIn(contender) ? { toNative: toNative(contender) } : {};
    return rowOf(contender, { us: median(measured), ...ratio }, failed && `did not run: ${failed}`);
  });
  return {
    id: 'drop-ins-free',
    title: 'A free lock, with one import changed',
    columns: [
      { id: 'us', label: 'µs, one after the other', digits: 0 },
      { id: 'toNative', label: '/ the same with Holdfast’s own API', digits: 2 },
    ],
    rows,
    aims: PAIRS.map(({ dropIn }) =>
      aim(`${dropIn.label}: latency / Holdfast’s own API`, figureOf(rows, dropIn.id, 'toNative'), 1.1),
    ),
    notes: [
      'The redlocks are compared with `renew: false`, since they renew only around a function (`using`). Medians of the ratios in each round.',
    ],
  };
}

function contendedAims(rows: readonly Row[]): Target[] {
  return PAIRS.flatMap(({ dropIn, original }) => {
    const ratio = (column: string) => figureOf(rows, dropIn.id, column) / figureOf(rows, original.id, column);
    return [
      atLeast(`${dropIn.label}: grants per second / ${original.label}`, ratio('perSecond'), 1),
      aim(`${dropIn.label}: p99 wait / ${original.label}`, ratio('p99'), 1),
    ];
  });
}

export const dropIns: Part = {
  id: 'drop-ins',
  what: 'the entries for programs of redlock and redis-semaphore, beside the own API and the originals',
  async run({ quick, progress }) {
    await using server = await startServer();
    progress('a free lock');
    const free = await freeTable(server, quick ? 2 : 25, quick ? 40 : 300);
    const workload = {
      kind: 'lock',
      processes: quick ? 2 : 4,
      workers: quick ? 2 : 5,
      holdMs: 2,
      warmUpMs: quick ? 150 : WARM_UP_MS,
      runMs: quick ? 200 : 2_000,
      ttlMs: TTL_MS,
      limit: 1,
    } as const;
    const both = (quick ? PAIRS.slice(0, 1) : PAIRS).flatMap(({ dropIn, original }) => [dropIn, original]);
    const rows = await closedLoopRows(both, [server], workload, quick ? 1 : 2, progress);
    const contended: Table = {
      id: 'drop-ins-contended',
      title: `One lock, ${workload.processes} processes × ${workload.workers} workers, held 2 ms, with one import changed`,
      columns: CLOSED_LOOP_COLUMNS.map(({ id, label, digits }) => ({ id, label, digits })),
      rows,
      aims: quick ? [] : contendedAims(rows),
      notes: [CLOSED_LOOP_NOTE],
    };
    return [free, contended];
  },
};
