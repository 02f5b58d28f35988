import { startServer, startWorker } from '@holdfast/testkit';
import { next } from '../../closed-loop/closed-loop.ts';
import { type Contender, messageOf } from '../../libraries/contender.ts';
import { contenderOf } from '../../libraries/index.ts';
import { type Row, rowOf, type Settings, type Table } from '../../part.ts';
import type { Assignment, Renewed } from './renewals-worker.ts';

const SCRIPT = new URL('../../../dist/parts/growth/renewals-worker.js', import.meta.url);
/** The libraries that renew in the background after a plain acquire. */
const RENEWING = ['holdfast', 'redis-semaphore', 'node-redisson'];

async function renew(port: number, contender: Contender, leases: number, quick: boolean): Promise<Renewed> {
  const times = quick ? { ttlMs: 600, runMs: 700 } : { ttlMs: 4_500, runMs: 5_000 };
  const ASSIGNMENT = JSON.stringify({
    port,
    contender: contender.id,
    leases,
    ...times,
  } satisfies Assignment);
  await using worker = await startWorker(SCRIPT, { env: { ASSIGNMENT } });
  return (await next(worker, 'done', times.runMs + 30_000)) as Renewed;
}

export async function renewalsTable({ quick, progress }: Settings): Promise<Table> {
  const sizes = quick ? [10, 200] : [10, 100, 1_000, 10_000];
  await using server = await startServer();
  const rows: Row[] = [];
  for (const contender of (quick ? RENEWING.slice(0, 2) : RENEWING).map(contenderOf)) {
    for (const size of sizes) {
      if (contender.role === 'rival' && size === 100) continue;
      progress(`${contender.label}, ${size} leases renewed`);
      rows.push(await rowFor(server.port, contender, size, quick));
    }
  }
  return {
    id: 'growth-renewals',
    title: 'Leases held and renewed by one process',
    columns: [
      { id: 'perTurn', label: 'renewals per round trip', digits: 1 },
      { id: 'perWrite', label: 'renewals per write', digits: 1 },
      { id: 'clientUs', label: 'client CPU per renewal, µs', digits: 1 },
      { id: 'lateMs', label: 'longest stall of the event loop, ms', digits: 0 },
    ],
    rows,
    aims: [],
    notes: [
      'The writes of one event loop iteration count as one round trip. Holdfast sends the first renewal at once, and the rest in batches of 100. All leases were acquired at about the same time. redlock 5 and redlock-universal renew only in `using`, and are omitted.',
    ],
  };
}

async function rowFor(port: number, contender: Contender, size: number, quick: boolean): Promise<Row> {
  const is = {
    ...contender,
    id: `${contender.id}-${size}`,
    label: `${contender.label}, ${size.toLocaleString('en-US')} leases`,
  };
  try {
    const { renewals, writes, turns, cpuUs, stallMs } = await renew(port, contender, size, quick);
    const word = renewals < size ? `only ${renewals} renewals` : undefined;
    const figures = {
      perTurn: renewals / turns,
      perWrite: renewals / writes,
      clientUs: cpuUs / renewals,
      lateMs: stallMs,
    };
    return rowOf(is, figures, word);
  } catch (error) {
    return rowOf(is, {}, `did not run: ${messageOf(error)}`);
  }
}
