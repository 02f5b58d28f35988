/** The cost of a free lock with each client, and of a free semaphore. */
import { startServer } from '@holdfast/testkit';
import { CLIENT_IDS, CLIENT_LABELS, type ClientId } from '../clients.ts';
import { baseline } from '../libraries/baseline.ts';
import { type Contender, originalId } from '../libraries/contender.ts';
import { holdfastWithoutContext } from '../libraries/holdfast.ts';
import { headliners, withDefaults } from '../libraries/index.ts';
import { startLink } from '../link/link.ts';
import {
  atMost,
  type Column,
  figureOf,
  type Part,
  type Row,
  ratioOf,
  type Table,
  type Target,
} from '../part.ts';
import { Pool } from '../pool.ts';
import { inRounds, summaryRow } from '../rounds.ts';
import { commandUs, resetStats } from '../server-usage.ts';
import type { Assignment, Job } from './uncontended-worker.ts';

const IN_FLIGHT = 64;
const SEMAPHORE_LIMIT = 5;
const WARM_UP_CALLS = 1_200;

interface Size {
  readonly rounds: number;
  /** Per round and scenario. */
  readonly calls: number;
}

const FULL: Size = { rounds: 21, calls: 400 };
const QUICK: Size = { rounds: 1, calls: 20 };

const COLUMNS: readonly Column[] = [
  { id: 'pairUs', label: 'loopback, µs', digits: 0, better: 'less' },
  { id: 'pairToFloor', label: '/ bare', digits: 2 },
  { id: 'lanUs', label: 'new name, 2 ms round trip, µs', digits: 0, better: 'less' },
  { id: 'newPerSecond', label: `${IN_FLIGHT} new names in flight, calls/s`, digits: 0, better: 'more' },
  { id: 'serverUs', label: 'server time, µs', digits: 1, better: 'less' },
  { id: 'serverToFloor', label: '/ bare', digits: 2 },
];

async function measure(
  all: readonly Contender[],
  client: ClientId,
  limit: number,
  size: Size,
): Promise<Row[]> {
  await using server = await startServer();
  await using link = await startLink(server.port);
  const contenders = all.filter(({ on, semaphore }) => on.includes(client) && (limit === 1 || semaphore));
  const runners = await inRounds(
    contenders,
    size.rounds,
    async ({ id, commands, semaphoreCommands }, own, warmUpWith) => {
      const worker = own(
        new Pool<Assignment, Job, number>('parts/uncontended-worker.js', [
          { contender: originalId(id), client, limit, ports: link.ports },
        ]),
      );
      const time = async (job: Job) => (await worker.run(job))[0];
      const round = async (calls: number) => {
        const concurrent = { lanes: IN_FLIGHT, calls: Math.ceil(calls / 25) };
        const lanUs = await time({ calls: Math.ceil(size.calls / 50), newNames: true, network: 'lan' });
        await resetStats(server);
        // Most semaphores belong to one account and are rarely used, which costs as much as a new name.
        const pairUs = await time({ calls, newNames: limit > 1 });
        const serverUs = (await commandUs(server, limit === 1 ? commands : semaphoreCommands)) / calls;
        const newPerSecond = 1e6 / (await time({ ...concurrent, newNames: true }));
        return { pairUs, lanUs, serverUs, newPerSecond };
      };
      if (size !== QUICK) warmUpWith(async () => 1 / (await round(WARM_UP_CALLS)).pairUs);
      return () => round(size.calls);
    },
  );
  const bare = runners.find(({ contender }) => contender.id === 'floor')?.measured ?? [];
  return runners.map((runner) =>
    summaryRow(runner, (round, i) => {
      const toBare = (key: keyof typeof round) => round[key] / (bare[i]?.[key] ?? Number.NaN);
      return {
        ...round,
        pairToFloor: toBare('pairUs'),
        serverToFloor: toBare('serverUs'),
      };
    }),
  );
}

const lockTable = (client: ClientId, rows: Row[], aims: Target[] = []): Table => ({
  id: `uncontended-${client}`,
  title: `A free lock with ${CLIENT_LABELS[client]}`,
  columns: COLUMNS,
  rows,
  aims,
  notes: ['Per acquire and release. Server time is from INFO commandstats, for a reused name.'],
});

const semaphoreTable = (rows: Row[]): Table => ({
  id: 'uncontended-semaphore',
  title: 'A free semaphore with ioredis 6',
  columns: COLUMNS,
  rows,
  aims: [],
  notes: [
    'Each call uses a new name. The bare commands are two scripts, with one ZADD and one ZREM, and enforce no limit.',
  ],
});

export const uncontended: Part = {
  id: 'uncontended',
  what: 'a free lock: latency, throughput and server time',
  async run({ quick }) {
    const rows = await measure([baseline, ...headliners], 'ioredis6', 1, quick ? QUICK : FULL);
    const aim = atMost(
      'free lock: server time / bare commands',
      figureOf(rows, 'holdfast', 'serverToFloor'),
      2.5,
    );
    return [{ ...lockTable('ioredis6', rows, [aim]), id: 'uncontended' }];
  },
};

export const freeSemaphore: Part = {
  id: 'free-semaphore',
  what: 'a free semaphore: latency, throughput and server time',
  async run({ quick }) {
    const rows = await measure([baseline, ...headliners], 'ioredis6', SEMAPHORE_LIMIT, quick ? QUICK : FULL);
    const ratio = ratioOf(rows, 'holdfast', 'redis-semaphore', 'pairUs');
    const aim = atMost('free semaphore: time on loopback / redis-semaphore', ratio, 1.5);
    return [{ ...semaphoreTable(rows), id: 'free-semaphore', aims: [aim] }];
  },
};

export const otherClients: Part = {
  id: 'clients',
  what: 'a free lock with every library and client, and a free semaphore',
  async run({ quick, progress }) {
    const size = quick ? QUICK : FULL;
    const all = [...withDefaults, holdfastWithoutContext];
    const tables: Table[] = [];
    for (const client of CLIENT_IDS) {
      progress(CLIENT_LABELS[client]);
      tables.push(lockTable(client, await measure(all, client, 1, size)));
    }
    progress('semaphore');
    return [...tables, semaphoreTable(await measure(all, 'ioredis6', SEMAPHORE_LIMIT, size))];
  },
};
