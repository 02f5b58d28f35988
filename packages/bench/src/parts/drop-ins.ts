/**
 * Compares the drop-in replacements with Holdfast's own API on a free lock, and with the originals under
 * contention.
 */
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
import { type Part, rowOf, type Table } from '../part.ts';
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
    const client = await connect('ioredis6', server.port);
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
    title: 'A free lock, with the drop-in replacements',
    columns: [
      { id: 'us', label: 'latency, µs', digits: 0 },
      { id: 'toNative', label: '/ the same with Holdfast’s own API', digits: 2 },
    ],
    rows,
    aims: [],
    notes: [
      'The redlocks are compared with `renew: false`, since they renew only around a function (`using`). Medians of the ratios in each round.',
    ],
  };
}

export const dropIns: Part = {
  id: 'drop-ins',
  what: 'the drop-in replacements, compared with Holdfast’s own API and the originals',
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
      title: `One lock, ${workload.processes} processes × ${workload.workers} workers, held 2 ms, with the drop-in replacements`,
      columns: CLOSED_LOOP_COLUMNS.map(({ id, label, digits }) => ({ id, label, digits })),
      rows,
      aims: [],
      notes: [CLOSED_LOOP_NOTE],
    };
    return [free, contended];
  },
};
