/** The cost of a free lock with each client. */
import { startServer } from '@holdfast/testkit';
import { CLIENT_IDS, CLIENT_LABELS, type ClientId } from '../clients.ts';
import { baseline } from '../libraries/baseline.ts';
import { type Contender, originalId } from '../libraries/contender.ts';
import { holdfastWithoutContext } from '../libraries/holdfast.ts';
import { headliners, withDefaults } from '../libraries/index.ts';
import { startLink } from '../link/link.ts';
import { atMost, type Column, figureOf, type Part, type Row, type Table, type Target } from '../part.ts';
import { Pool } from '../pool.ts';
import { inRounds, summaryRow } from '../rounds.ts';
import { commandUs, resetStats } from '../server-usage.ts';
import type { Assignment, Job } from './uncontended-worker.ts';

const IN_FLIGHT = 64;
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

async function measure(all: readonly Contender[], client: ClientId, size: Size): Promise<Row[]> {
  await using server = await startServer();
  await using link = await startLink(server.port);
  const contenders = all.filter(({ on }) => on.includes(client));
  const runners = await inRounds(contenders, size.rounds, async ({ id, commands }, own, warmUpWith) => {
    const worker = own(
      new Pool<Assignment, Job, number>('parts/uncontended-worker.js', [
        { contender: originalId(id), client, ports: link.ports },
      ]),
    );
    const time = async (job: Job) => (await worker.run(job))[0];
    const round = async (calls: number) => {
      const concurrent = { lanes: IN_FLIGHT, calls: Math.ceil(calls / 25) };
      const lanUs = await time({ calls: Math.ceil(size.calls / 50), newNames: true, network: 'lan' });
      await resetStats(server);
      const pairUs = await time({ calls });
      const serverUs = (await commandUs(server, commands)) / calls;
      const newPerSecond = 1e6 / (await time({ ...concurrent, newNames: true }));
      return { pairUs, lanUs, serverUs, newPerSecond };
    };
    if (size !== QUICK) warmUpWith(async () => 1 / (await round(WARM_UP_CALLS)).pairUs);
    return () => round(size.calls);
  });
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

export const uncontended: Part = {
  id: 'uncontended',
  what: 'a free lock: latency, throughput and server time',
  async run({ quick }) {
    const rows = await measure([baseline, ...headliners], 'ioredis6', quick ? QUICK : FULL);
    const aim = atMost(
      'free lock: server time / bare commands',
      figureOf(rows, 'holdfast', 'serverToFloor'),
      2.5,
    );
    return [{ ...lockTable('ioredis6', rows, [aim]), id: 'uncontended' }];
  },
};

export const otherClients: Part = {
  id: 'clients',
  what: 'a free lock with every library and client',
  async run({ quick, progress }) {
    const size = quick ? QUICK : FULL;
    const all = [...withDefaults, holdfastWithoutContext];
    const tables: Table[] = [];
    for (const client of CLIENT_IDS) {
      progress(CLIENT_LABELS[client]);
      tables.push(lockTable(client, await measure(all, client, size)));
    }
    return tables;
  },
};
