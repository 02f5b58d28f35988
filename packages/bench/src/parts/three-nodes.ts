/** A free lock, a busy lock and two busy semaphores over a quorum of three nodes. */
import { type RedisProcess, startServer } from '@holdfast/testkit';
import { type ClosedLoop, runClosedLoop } from '../closed-loop/closed-loop.ts';
import { type Contender, controlOf, TTL_MS } from '../libraries/contender.ts';
import { holdfast, holdfastOnOneServer } from '../libraries/holdfast.ts';
import { redisSemaphore } from '../libraries/redis-semaphore.ts';
import { redlock5, redlock5Best } from '../libraries/redlock5.ts';
import { type Link, NETWORK_LABELS, type Network, startLink } from '../link/link.ts';
import { atLeast, atMost, type Column, figureOf, type Part, type Row, rowOf, type Table } from '../part.ts';
import { WARM_UP_MS } from './closed-loop-table.ts';

interface Node {
  readonly server: RedisProcess;
  readonly link: Link;
}

interface Workload {
  readonly id: string;
  readonly name: string;
  readonly network: Network;
  /** They run in this order, so that the control shows how far the machine has drifted. */
  readonly contenders: readonly Contender[];
  readonly loop: ClosedLoop;
}

const control = controlOf(holdfast);
const SEMAPHORES = [holdfast, redisSemaphore, control];
const COMMON = { warmUpMs: WARM_UP_MS, ttlMs: TTL_MS };
const BUSY = { ...COMMON, processes: 4, holdMs: 20, warmUpApart: true, runMs: 10_000 } as const;
const QUICK = { processes: 2, warmUpMs: 150, runMs: 300 };

const WORKLOADS: readonly Workload[] = [
  {
    id: 'free-lock',
    name: 'free lock',
    network: 'loopback',
    contenders: [holdfast, redisSemaphore, redlock5, control],
    loop: { ...COMMON, kind: 'quorum', limit: 1, processes: 1, workers: 1, holdMs: 0, runMs: 4_000 },
  },
  {
    id: 'busy-lock',
    name: 'busy lock',
    network: 'lan',
    contenders: [holdfast, redisSemaphore, redlock5, redlock5Best, control],
    loop: { ...BUSY, kind: 'quorum', limit: 1, workers: 2 },
  },
  {
    id: 'semaphore',
    name: 'busy semaphore',
    network: 'lan',
    contenders: SEMAPHORES,
    loop: { ...BUSY, kind: 'quorum-semaphore', limit: 5, workers: 3 },
  },
  {
    id: 'weights',
    name: 'weighted semaphore',
    network: 'lan',
    contenders: [...SEMAPHORES, holdfastOnOneServer],
    loop: { ...BUSY, kind: 'quorum-semaphore', limit: 100, workers: 3, weights: [5, 10, 15, 20, 25, 30] },
  },
];

const COLUMNS: readonly Column[] = [
  { id: 'perSecond', label: 'jobs/s', digits: 1, better: 'more' },
  { id: 'use', label: 'permits in use, %', digits: 0, better: 'more' },
  { id: 'p99', label: 'p99 wait, ms', digits: 1, better: 'less' },
  { id: 'max', label: 'longest wait, ms', digits: 0, better: 'less' },
  { id: 'nodeUs', label: 'node CPU, µs', digits: 0, better: 'less' },
  { id: 'nodeCommands', label: 'commands', digits: 1, better: 'less' },
  { id: 'overLimit', label: 'over the limit', digits: 0, better: 'less' },
];

async function measure(
  contender: Contender,
  all: readonly Node[],
  network: Network,
  loop: ClosedLoop,
): Promise<Row> {
  const nodes = contender === holdfastOnOneServer ? all.slice(0, 1) : all;
  const servers = nodes.map(({ server }) => server);
  // Killed workers leave leases and waiters behind, whose expiry would count against the next library.
  await Promise.all(servers.map((server) => server.command('FLUSHALL')));
  const outcome = await runClosedLoop(
    contender,
    servers,
    loop,
    nodes.map(({ link }) => link.ports[network]),
  );
  if ('failed' in outcome) return rowOf(contender, {}, `did not run: ${outcome.failed}`);
  const { perSecond, use, waitP99Ms, waitMaxMs, serverUs, commands, violations, word } = outcome.measured;
  const figures = {
    perSecond,
    ...(loop.holdMs > 0 && { use: use * 100 }),
    p99: waitP99Ms,
    max: waitMaxMs,
    nodeUs: serverUs / nodes.length,
    nodeCommands: commands / nodes.length,
    overLimit: violations,
  };
  return rowOf(contender, figures, word);
}

function tableOf({ id, name, network }: Workload, rows: Row[]): Table {
  const rivals = rows.filter(({ role }) => role === 'rival');
  const toBest = (column: string, best: (...figures: number[]) => number) =>
    figureOf(rows, holdfast.id, column) / best(...rivals.map((rival) => figureOf(rows, rival.id, column)));
  return {
    id: `three-nodes-${id}`,
    title: `${name}, ${NETWORK_LABELS[network]}`,
    columns: COLUMNS,
    rows,
    aims: [
      atLeast(`three nodes, ${name}: jobs / best other library`, toBest('perSecond', Math.max), 1),
      atMost(`three nodes, ${name}: p99 wait / best other library`, toBest('p99', Math.min), 0.5),
    ],
    notes: ['CPU time and commands are per job and node.'],
  };
}

export const threeNodes: Part = {
  id: 'three-nodes',
  what: 'a quorum of three: a free lock, a busy lock, and a busy semaphore with and without weights',
  async run({ quick, progress }) {
    await using first = await startNode();
    await using second = await startNode();
    await using third = await startNode();
    const tables: Table[] = [];
    for (const workload of WORKLOADS) {
      const loop = { ...workload.loop, ...(quick && QUICK) };
      const rows: Row[] = [];
      for (const contender of workload.contenders) {
        progress(`${workload.name}, ${contender.label}`);
        rows.push(await measure(contender, [first, second, third], workload.network, loop));
      }
      tables.push(tableOf(workload, rows));
    }
    return tables;
  },
};

/** Each node has its own proxy. A shared one would deliver requests to all nodes in the same order. */
async function startNode(): Promise<Node & AsyncDisposable> {
  const server = await startServer();
  const link = await startLink(server.port);
  return {
    server,
    link,
    async [Symbol.asyncDispose]() {
      await link[Symbol.asyncDispose]();
      await server.shutdown();
    },
  };
}
