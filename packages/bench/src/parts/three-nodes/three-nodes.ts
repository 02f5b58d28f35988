/** A free lock, a busy lock and two busy semaphores over a quorum of three nodes. */
import type { ClosedLoop } from '../../closed-loop/closed-loop.ts';
import { type Contender, controlOf, TTL_MS } from '../../libraries/contender.ts';
import { holdfast, holdfastOnOneServer } from '../../libraries/holdfast.ts';
import { redisSemaphore } from '../../libraries/redis-semaphore.ts';
import { redlock5, redlock5Best } from '../../libraries/redlock5.ts';
import { NETWORK_LABELS, type Network } from '../../link/link.ts';
import { atLeast, atMost, figureOf, type Part, type Row, type Table } from '../../part.ts';
import { WARM_UP_MS } from '../closed-loop-table.ts';
import { COLUMNS, measure, NOTE, startNodes } from './nodes.ts';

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
    notes: [NOTE],
  };
}

export const threeNodes: Part = {
  id: 'three-nodes',
  what: 'a quorum of three: a free lock, a busy lock, and a busy semaphore with and without weights',
  async run({ quick, progress }) {
    await using quorum = await startNodes();
    const tables: Table[] = [];
    for (const workload of WORKLOADS) {
      const loop = { ...workload.loop, ...(quick && QUICK) };
      const rows: Row[] = [];
      for (const contender of workload.contenders) {
        progress(`${workload.name}, ${contender.label}`);
        rows.push(await measure(contender, quorum.nodes, workload.network, loop));
      }
      tables.push(tableOf(workload, rows));
    }
    return tables;
  },
};
