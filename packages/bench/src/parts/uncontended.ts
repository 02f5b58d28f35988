/** The cost of a free lock with each client, and of a free semaphore. */
import { startServer } from '@holdfast/testkit';
import { CLIENT_IDS, CLIENT_LABELS, type ClientId } from '../clients.ts';
import { holdfastWithoutContext } from '../libraries/holdfast.ts';
import { withDefaults } from '../libraries/index.ts';
import { startLink } from '../link/link.ts';
import {
  atLeast,
  atMost,
  type Column,
  figureOf,
  type Part,
  type Row,
  ratioToBest,
  type Table,
  type Target,
} from '../part.ts';
import { Pool } from '../pool.ts';
import { inRounds, medianRow } from '../rounds.ts';
import { commandUs, resetStats } from '../server-usage.ts';
import type { Assignment, Job } from './uncontended-worker.ts';

const IN_FLIGHT = 64;

interface Size {
  readonly rounds: number;
  /** Per round and scenario. */
  readonly calls: number;
  readonly warmUpCalls: number;
}

const FULL: Size = { rounds: 21, calls: 400, warmUpCalls: 5_000 };
const QUICK: Size = { rounds: 1, calls: 20, warmUpCalls: 2 };

const COLUMNS: readonly Column[] = [
  { id: 'pairUs', label: 'loopback, µs', digits: 0, better: 'less' },
  { id: 'pairToFloor', label: '/ bare', digits: 2 },
  { id: 'newUs', label: 'new name, µs', digits: 0, better: 'less' },
  { id: 'lanUs', label: 'new name, 2 ms round trip, µs', digits: 0, better: 'less' },
  { id: 'lanToFloor', label: '/ bare', digits: 2 },
  { id: 'perSecond', label: `${IN_FLIGHT} in flight, calls/s`, digits: 0, better: 'more' },
  { id: 'newPerSecond', label: `${IN_FLIGHT} new names in flight, calls/s`, digits: 0, better: 'more' },
  { id: 'serverUs', label: 'server time, µs', digits: 1, better: 'less' },
  { id: 'serverToFloor', label: '/ bare', digits: 2 },
];

async function measure(client: ClientId, limit: number, size: Size): Promise<Row[]> {
  await using server = await startServer();
  await using link = await startLink(server.port);
  const contenders = withDefaults
    .flatMap((one) => (one.id === 'holdfast' ? [one, holdfastWithoutContext] : one))
    .filter(({ on, semaphore }) => on.includes(client) && (limit === 1 || semaphore));
  const runners = await inRounds(
    contenders,
    size.rounds,
    async ({ id, commands, semaphoreCommands }, own) => {
      const worker = own(
        new Pool<Assignment, Job, number>('parts/uncontended-worker.js', [
          { contender: id, client, limit, ports: link.ports },
        ]),
      );
      const time = async (job: Job) => (await worker.run(job))[0];
      const round = async (calls: number) => {
        const concurrent = { lanes: IN_FLIGHT, calls: Math.ceil(calls / 25) };
        const lanUs = await time({ calls: size.calls / 20, newNames: true, network: 'lan' });
        const newUs = await time({ calls, newNames: true });
        await resetStats(server);
        const pairUs = await time({ calls });
        const serverUs = (await commandUs(server, limit === 1 ? commands : semaphoreCommands)) / calls;
        const perSecond = 1e6 / (await time(concurrent));
        const newPerSecond = 1e6 / (await time({ ...concurrent, newNames: true }));
        return { pairUs, newUs, lanUs, serverUs, perSecond, newPerSecond };
      };
      await round(size.warmUpCalls);
      return () => round(size.calls);
    },
  );
  const bare = runners.find(({ contender }) => contender.id === 'floor')?.measured ?? [];
  return runners.map((runner) =>
    medianRow(runner, (round, i) => {
      const toBare = (key: keyof typeof round) => round[key] / (bare[i]?.[key] ?? Number.NaN);
      return {
        ...round,
        pairToFloor: toBare('pairUs'),
        lanToFloor: toBare('lanUs'),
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

const lockTargets = (rows: readonly Row[]): Target[] => [
  atMost(
    'free lock, new name, 2 ms round trip: latency / bare commands',
    figureOf(rows, 'holdfast', 'lanToFloor'),
    1.03,
  ),
  atMost('free lock, loopback: latency / bare commands', figureOf(rows, 'holdfast', 'pairToFloor'), 1.15),
  atLeast(
    `${IN_FLIGHT} in flight, new names: throughput / best library`,
    ratioToBest(rows, 'newPerSecond', 'more'),
    2,
  ),
];

const semaphoreTable = (rows: Row[]): Table => ({
  id: 'uncontended-semaphore',
  title: 'A free semaphore with ioredis 6',
  columns: COLUMNS,
  rows,
  aims: [atMost('free semaphore: server time / redis-semaphore', ratioToBest(rows, 'serverUs', 'less'), 2)],
  notes: ['The bare commands are two scripts, with one ZADD and one ZREM, and enforce no limit.'],
});

export const uncontended: Part = {
  id: 'uncontended',
  what: 'a free lock and a free semaphore: latency, throughput and server time',
  async run({ quick, progress }) {
    const size = quick ? QUICK : FULL;
    progress('lock');
    const rows = await measure('ioredis6', 1, size);
    progress('semaphore');
    return [
      lockTable('ioredis6', rows, lockTargets(rows)),
      semaphoreTable(await measure('ioredis6', 5, size)),
    ];
  },
};

export const otherClients: Part = {
  id: 'clients',
  what: 'a free lock with ioredis 5 and node-redis',
  async run({ quick, progress }) {
    const tables: Table[] = [];
    for (const client of CLIENT_IDS.filter((id) => id !== 'ioredis6')) {
      progress(CLIENT_LABELS[client]);
      tables.push(lockTable(client, await measure(client, 1, quick ? QUICK : FULL)));
    }
    return tables;
  },
};
