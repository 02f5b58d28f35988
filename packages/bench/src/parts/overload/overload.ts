/** Callers of one lock that arrive at random: at 70 % of its capacity, in a spike, and in a flood. */
import { type RedisProcess, startServer } from '@holdfast/testkit';
import { nowMs } from '../../clock.ts';
import { type Contender, originalId } from '../../libraries/contender.ts';
import { holdfast } from '../../libraries/holdfast.ts';
import { headliners } from '../../libraries/index.ts';
import { redisSemaphore } from '../../libraries/redis-semaphore.ts';
import { startLink } from '../../link/link.ts';
import { atLeast, figureOf, type Part, type Row, ratioOf, rowOf, type Table } from '../../part.ts';
import { Pool } from '../../pool.ts';
import { COLUMNS, figuresOf, medianRows, remarksOn } from './figures.ts';
import type { Assignment, Call, Job } from './overload-worker.ts';
import { scheduleOf } from './schedule.ts';

const FULL = { processes: 3, capacityMs: 3_000, busyMs: 30_000, spikeMs: 6_000, deadlineMs: 1_000 };
const QUICK = { processes: 1, capacityMs: 1_000, busyMs: 300, spikeMs: 300, deadlineMs: 200 };
const BUSY = { load: 0.7, workMs: 20 };
const SPIKE = { load: 3, workMs: 50 };
const FLOOD = { perSecond: 4_000, workMs: 2 };
const RUNS = 3;
const PATIENT_MS = 30_000;
/** Libraries that run at the same time start this far apart, so that their arrivals do not coincide. */
const STAGGER_MS = 37;

/** One library, in processes of its own. */
interface Shop {
  readonly contender: Contender;
  readonly pool: Pool<Assignment, Job, Call[]>;
}

type Run = Omit<Job, 'from'> & { readonly skipMs?: number };

function openShop(contender: Contender, port: number, processes: number): Shop {
  const common = { port, contender: originalId(contender.id) };
  const assignments = Array.from({ length: processes }, (_, index) => ({ ...common, index }));
  return { contender, pool: new Pool('parts/overload/overload-worker.js', assignments) };
}

/** Runs these libraries at the same time, each on its own name. */
function measure(server: RedisProcess, shops: readonly Shop[], run: Run): Promise<Row[]> {
  return Promise.all(
    shops.map(async ({ contender, pool }, i) => {
      const key = `${run.key}:${contender.id}`;
      const calls = (await pool.run({ ...run, key, from: nowMs() + (i + 1) * STAGGER_MS })).flat();
      const counter = Number(await server.command('GET', key));
      return rowOf(contender, figuresOf(calls, run.forMs, run.skipMs), remarksOn(calls, counter));
    }),
  );
}

/** Repeats a run, and returns the medians. The groups take turns, and the libraries of one run together. */
async function measureMedians(
  server: RedisProcess,
  groups: readonly (readonly Shop[])[],
  run: Run,
  { quick, progress }: Parameters<Part['run']>[0],
): Promise<Row[]> {
  const runs = quick ? 1 : RUNS;
  const rows: Row[] = [];
  for (let i = 1; i <= runs; i++) {
    progress(`${run.key}, run ${i} of ${runs}`);
    for (const shops of groups)
      rows.push(...(await measure(server, shops, { ...run, key: `${run.key}-${i}` })));
  }
  return medianRows(rows);
}

function tableOf(id: string, title: string, rows: Row[], aims: Table['aims'] = []): Table {
  return { id, title, columns: COLUMNS, rows, aims, notes: [] };
}

export const overload: Part = {
  id: 'overload',
  what: 'one lock at 70 % of its capacity, and in a spike',
  async run(options) {
    const { quick, progress } = options;
    const { processes, capacityMs, busyMs, spikeMs, deadlineMs } = quick ? QUICK : FULL;
    await using server = await startServer();
    await using link = await startLink(server.port);
    const shops = headliners.map((contender) => openShop(contender, link.ports.lan, processes));
    const closedLoop = (workMs: number) =>
      measure(server, shops, { key: `loop-${workMs}`, workMs, waitMs: PATIENT_MS, forMs: capacityMs });
    const trafficOf = async ({ load, workMs }: typeof BUSY, forMs: number) => {
      const capacity = figureOf(await closedLoop(workMs), 'holdfast', 'perSecond');
      const text = `${workMs} ms of work, ${load} × the capacity of ${capacity.toFixed(1)} calls/s`;
      return { text, workMs, forMs, arrivals: scheduleOf(load * capacity, forMs, processes) };
    };
    try {
      await Promise.all(shops.map(({ pool }) => pool.ready));
      progress('warming up');
      await closedLoop(0);
      const busy = await trafficOf(BUSY, busyMs);
      // Below the capacity, the processes mostly sleep, so the libraries can run at once, and for longer.
      const waits = await measureMedians(
        server,
        [shops],
        { ...busy, key: 'busy', waitMs: PATIENT_MS },
        options,
      );
      const tables = [tableOf('busy', `A busy lock: ${busy.text}`, waits)];
      const spike = await trafficOf(SPIKE, spikeMs);
      for (const hasDeadline of [false, true]) {
        const [key, what] = hasDeadline ? ['spike-deadline', 'spike with a deadline'] : ['spike', 'spike'];
        const run = { ...spike, key, hasDeadline, waitMs: deadlineMs };
        const rows = await measureMedians(
          server,
          shops.map((shop) => [shop]),
          run,
          options,
        );
        const ratio = ratioOf(rows, 'holdfast', 'redis-semaphore', 'perSecond');
        const aim = atLeast(`${what}: finished work / redis-semaphore`, ratio, 0.85);
        tables.push(tableOf(key, `A ${what}: ${spike.text}`, rows, [aim]));
      }
      return tables;
    } finally {
      await Promise.all(shops.map(({ pool }) => pool[Symbol.asyncDispose]()));
    }
  },
};

export const flood: Part = {
  id: 'flood',
  what: '4,000 callers a second for one lock, with and without maxWaiters',
  async run(options) {
    const { processes, capacityMs, spikeMs: forMs, deadlineMs: waitMs } = options.quick ? QUICK : FULL;
    const { perSecond, workMs } = FLOOD;
    await using server = await startServer();
    const limited = { ...holdfast, id: 'holdfast-max-waiters', label: 'Holdfast, maxWaiters: 20' };
    // On loopback, since the proxy would compete for the CPU time that this load exhausts.
    const shops = [holdfast, limited, redisSemaphore].map((one) => openShop(one, server.port, processes));
    try {
      await Promise.all(shops.map(({ pool }) => pool.ready));
      await measure(server, shops, { key: 'warm-up', workMs: 0, waitMs: PATIENT_MS, forMs: capacityMs });
      const arrivals = scheduleOf(perSecond, forMs, processes);
      // Every library serves well until its callers have piled up.
      const run = { key: 'flood', workMs, waitMs, forMs, arrivals, skipMs: forMs / 3 };
      const rows = await measureMedians(
        server,
        shops.map((shop) => [shop]),
        run,
        options,
      );
      return [tableOf('flood', `A flood: ${workMs} ms of work, ${perSecond} callers/s on loopback`, rows)];
    } finally {
      await Promise.all(shops.map(({ pool }) => pool[Symbol.asyncDispose]()));
    }
  },
};
