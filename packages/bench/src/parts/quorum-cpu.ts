/** The CPU time that a free lock or semaphore takes in the caller's process, over a quorum and on one server. */
import { startServers } from '@holdfast/testkit';
import { type Contender, controlOf, originalId } from '../libraries/contender.ts';
import { holdfast, holdfastOnOneServer } from '../libraries/holdfast.ts';
import { redisSemaphore } from '../libraries/redis-semaphore.ts';
import { type Column, type Part, rowOf } from '../part.ts';
import { Pool } from '../pool.ts';
import { median } from '../stats.ts';
import type { Assignment, Job } from './quorum-cpu-worker.ts';

const CONTENDERS = [holdfast, holdfastOnOneServer, redisSemaphore, controlOf(holdfast)];
const FULL = { warmUpRounds: 4, rounds: 7, calls: 1_500 };
const QUICK = { warmUpRounds: 0, rounds: 1, calls: 200 };

const WORKLOADS = (['lock', 'semaphore'] as const).flatMap((kind) =>
  [1, 200].map((callers) => {
    const label = `${kind}, ${callers} ${callers === 1 ? 'caller' : 'callers'}, µs`;
    return {
      kind,
      callers,
      column: { id: `${kind}${callers}`, label, digits: 0, better: 'less' } satisfies Column,
    };
  }),
);

function poolOf(
  contender: Contender,
  kind: Assignment['kind'],
  ports: number[],
): Pool<Assignment, Job, number> {
  const assignment =
    contender === holdfastOnOneServer
      ? { contender: holdfast.id, kind, ports: ports.slice(0, 1) }
      : { contender: originalId(contender.id), kind, ports };
  return new Pool('parts/quorum-cpu-worker.js', [assignment]);
}

/** The median of each contender's rounds. They take turns, so that the machine's drift affects them alike. */
async function measure(
  { kind, callers }: (typeof WORKLOADS)[number],
  { warmUpRounds, rounds, calls }: typeof FULL,
): Promise<number[]> {
  const servers = await startServers(3, {});
  const ports = servers.map(({ port }) => port);
  const runs = CONTENDERS.map((contender) => ({ pool: poolOf(contender, kind, ports), us: [] as number[] }));
  try {
    for (let round = 0; round < warmUpRounds + rounds; round++)
      for (const { pool, us } of runs) us.push(...(await pool.run({ callers, calls })));
    return runs.map(({ us }) => median(us.slice(warmUpRounds)));
  } finally {
    await Promise.all(runs.map(({ pool }) => pool[Symbol.asyncDispose]()));
    await Promise.all(servers.map((server) => server.shutdown()));
  }
}

export const quorumCpu: Part = {
  id: 'quorum-cpu',
  what: "the caller's CPU time for a free lock and a free semaphore, over three nodes and on one server",
  async run({ quick, progress }) {
    const measured: [column: string, us: number[]][] = [];
    for (const workload of WORKLOADS) {
      progress(workload.column.label);
      measured.push([workload.column.id, await measure(workload, quick ? QUICK : FULL)]);
    }
    const figuresOf = (i: number) =>
      Object.fromEntries(measured.map(([id, us]) => [id, us[i] ?? Number.NaN]));
    return [
      {
        id: 'quorum-cpu',
        title: "CPU time of the caller's process for an acquire and release, over three nodes",
        columns: WORKLOADS.map(({ column }) => column),
        rows: CONTENDERS.map((contender, i) => rowOf(contender, figuresOf(i))),
        aims: [],
        notes: ['Every call uses a new name. The time includes the client and garbage collection.'],
      },
    ];
  },
};
