/** Measures one case: its two sides get a new process each, and take turns on the same servers. */
import { type RedisProcess, startCluster, startServers } from '@holdfast/testkit';
import { type Row, rowOf } from '../../part.ts';
import { Pool } from '../../pool.ts';
import { inRounds } from '../../rounds.ts';
import { serverUsage } from '../../server-usage.ts';
import { sum } from '../../stats.ts';
import { type Case, roundsOf, type Size, type Spent, type Topology } from './case.ts';
import type { Assignment, Job } from './features-worker.ts';

/**
 * On a busy machine, V8's background threads would deliver optimised code late. A young generation of fixed
 * size makes garbage collection cost the same in every round.
 */
const V8_FLAGS = ['--single-threaded', '--min-semi-space-size=16'];

type Worker = Pool<Assignment, Job, Spent>;

interface Round extends Spent {
  readonly serverUs: number;
}

async function start(topology: Topology): Promise<RedisProcess[]> {
  if (topology !== 'cluster') return await startServers(topology === 'quorum' ? 3 : 1, {});
  const { nodes } = await startCluster({ replicasPerMaster: 0 });
  return nodes.map(({ server }) => server);
}

function sizeOf({ callers = 1, size = roundsOf(callers > 1 ? 600 : 250) }: Case, quick: boolean): Size {
  return quick ? { calls: Math.min(size.calls, 2 * callers), warmUpRounds: 0, rounds: 1 } : size;
}

async function runRound(worker: Worker, servers: readonly RedisProcess[], calls: number): Promise<Round> {
  await worker.run({ step: 'before' });
  const before = await serverUsage(servers, 'cpu');
  const [spent] = await worker.run({ step: 'run', calls });
  const after = await serverUsage(servers, 'cpu');
  await worker.run({ step: 'after' });
  return { ...spent, serverUs: after.cpuUs - before.cpuUs };
}

/** No round is left out, because the slow ones contain the garbage collections. */
function perCall(rounds: readonly Round[], figure: 'clientUs' | 'serverUs'): number {
  return sum(rounds.map((round) => round[figure])) / sum(rounds.map(({ calls }) => calls));
}

function figuresOf(ours: readonly Round[], theirs: readonly Round[], usesServer: boolean) {
  const [clientUs, peerClientUs] = [perCall(ours, 'clientUs'), perCall(theirs, 'clientUs')];
  const [serverUs, peerServerUs] = [perCall(ours, 'serverUs'), perCall(theirs, 'serverUs')];
  return {
    clientUs,
    peerClientUs,
    clientRatio: clientUs / peerClientUs,
    ...(usesServer && { serverUs, peerServerUs, serverRatio: serverUs / peerServerUs }),
  };
}

async function measureOn(servers: readonly RedisProcess[], one: Case, size: Size): Promise<Row> {
  const { name, peer, callers = 1, seed, keepsData = seed !== undefined } = one;
  const [{ port, dir: directory }] = servers as [RedisProcess];
  const setup = { name, port, ports: servers.map((server) => server.port), callers, directory };
  const startWorker = (role: Assignment['role']): Worker =>
    new Pool('parts/features/features-worker.js', [{ ...setup, role }], V8_FLAGS);
  if (seed !== undefined) {
    await using seeder = startWorker('seed');
    await seeder.run({ step: 'before' });
  }
  const [ours, theirs] = await inRounds(
    ['ours', 'theirs'] as const,
    size.rounds,
    async (role, own) => {
      const worker = own(startWorker(role));
      await worker.ready;
      return async () => {
        // Otherwise one side would pay for the expiry of the other's keys.
        if (!keepsData) await Promise.all(servers.map((server) => server.command('FLUSHALL')));
        return await runRound(worker, servers, size.calls);
      };
    },
    size.warmUpRounds,
  );
  const failed = ours?.failed ?? theirs?.failed;
  if (failed !== undefined) throw new Error(failed);
  const figures = figuresOf(ours?.measured ?? [], theirs?.measured ?? [], one.topology !== 'none');
  return { ...rowOf({ id: name, label: name, role: 'holdfast' }, figures), peer };
}

export async function measure(one: Case, quick: boolean): Promise<Row> {
  const servers = await start(one.topology ?? 'server');
  try {
    return await measureOn(servers, one, sizeOf(one, quick));
  } finally {
    await Promise.all(servers.map((server) => server.shutdown()));
  }
}
