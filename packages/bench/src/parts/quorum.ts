/** Locks on three and on five independent servers. */
import { type RedisProcess, startServers } from '@holdfast/testkit';
import { Redis } from 'ioredis';
import { within } from '../bounded.ts';
import { type Contender, type Lock, TTL_MS } from '../libraries/contender.ts';
import { waiting, withDefaults } from '../libraries/index.ts';
import { type Part, type Row, rowOf, type Table } from '../part.ts';
import { inRounds } from '../rounds.ts';
import { median } from '../stats.ts';
import { CLOSED_LOOP_COLUMNS, CLOSED_LOOP_NOTE, closedLoopRows, WARM_UP_MS } from './closed-loop-table.ts';

const hasQuorum = ({ quorum }: Contender) => quorum !== undefined;

interface Size {
  readonly rounds: number;
  readonly warmUpRounds: number;
  readonly pairs: number;
}

/** Enough warm-up for V8 to compile every library. */
const FULL: Size = { rounds: 15, warmUpRounds: 10, pairs: 200 };
const QUICK_SIZE: Size = { rounds: 2, warmUpRounds: 1, pairs: 20 };

async function freeRows(
  servers: readonly RedisProcess[],
  { rounds, warmUpRounds, pairs }: Size,
): Promise<Row[]> {
  const nodes = servers.map(({ port }) => new Redis({ port }));
  const opened: Lock[] = [];
  const runners = await inRounds(
    withDefaults.filter(hasQuorum),
    rounds,
    async (contender) => {
      const lock = await contender.quorum?.(nodes);
      if (lock === undefined) throw new Error('has no quorum');
      opened.push(lock);
      const name = `bench:quorum:${contender.id}`;
      return async () => {
        const startedAt = performance.now();
        for (let i = 0; i < pairs; i++) await (await lock.acquire(name))();
        return ((performance.now() - startedAt) * 1_000) / pairs;
      };
    },
    warmUpRounds,
  );
  for (const lock of opened) await within(5_000, Promise.resolve(lock.close?.())).catch(() => {});
  for (const node of nodes) node.disconnect();
  const baseline = runners.find(({ contender }) => contender.id === 'floor')?.measured ?? [];
  return runners.map(({ contender, measured, failed }) => {
    if (failed !== undefined) return rowOf(contender, {}, `did not run: ${failed}`);
    const toFloor = median(measured.map((us, i) => us / (baseline[i] ?? Number.NaN)));
    return rowOf(contender, { pairUs: median(measured), toFloor });
  });
}

const freeTable = (count: number, rows: Row[]): Table => ({
  id: `quorum-${count}-free`,
  title: `A free lock on ${count} servers, sequential calls`,
  columns: [
    { id: 'pairUs', label: 'µs', digits: 0, better: 'less' },
    { id: 'toFloor', label: '/ floor', digits: 2 },
  ],
  rows,
  aims: [],
  notes: [
    'The baseline: the two bare commands sent to all servers in parallel, all replies awaited. Libraries that continue after a majority can be faster.',
  ],
});

const contendedTable = (count: number, rows: Row[]): Table => ({
  id: `quorum-${count}-contended`,
  title: `One lock on ${count} servers, 4 processes × 5 workers, held 2 ms`,
  columns: CLOSED_LOOP_COLUMNS,
  rows,
  aims: [],
  notes: [
    CLOSED_LOOP_NOTE,
    'Tuned, redlock 5 and its fork make a separate call for each attempt, 0 to 20 ms apart: a failed call releases its votes, but a retry keeps them.',
  ],
});

const QUICK = ['holdfast', 'redis-semaphore'];

export const quorum: Part = {
  id: 'quorum',
  what: 'a lock on 3 and on 5 servers, free and contended',
  async run({ quick, progress }) {
    const servers = await startServers(5, {});
    const tables: Table[] = [];
    try {
      for (const count of [3, 5]) {
        progress(`free, ${count} servers`);
        const rows = await freeRows(servers.slice(0, count), quick ? QUICK_SIZE : FULL);
        tables.push(freeTable(count, rows));
      }
      const workload = {
        kind: 'quorum',
        processes: quick ? 2 : 4,
        workers: 5,
        holdMs: 2,
        warmUpMs: quick ? 150 : WARM_UP_MS,
        runMs: quick ? 200 : 2_000,
        ttlMs: TTL_MS,
        limit: 1,
      } as const;
      for (const count of quick ? [3] : [3, 5]) {
        const chosen = waiting.filter(hasQuorum).filter(({ id }) => !quick || QUICK.includes(id));
        const nodes = servers.slice(0, count);
        tables.push(contendedTable(count, await closedLoopRows(chosen, nodes, workload, 1, progress)));
      }
      return tables;
    } finally {
      await Promise.all(servers.map((server) => server.shutdown()));
    }
  },
};
