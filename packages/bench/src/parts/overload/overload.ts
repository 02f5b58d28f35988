/** Callers of one lock that arrive at random: at 70 % of its capacity, and in a spike. */
import { type RedisProcess, startServer } from '@holdfast/testkit';
import { nowMs } from '../../clock.ts';
import { type Contender, originalId } from '../../libraries/contender.ts';
import { headliners } from '../../libraries/index.ts';
import { startLink } from '../../link/link.ts';
import { atLeast, figureOf, type Part, type Row, ratioOf, rowOf, type Table } from '../../part.ts';
import { Pool } from '../../pool.ts';
import { COLUMNS, figuresOf, remarksOn } from './figures.ts';
import type { Assignment, Call, Job } from './overload-worker.ts';
import { scheduleOf } from './schedule.ts';

const FULL = { processes: 3, capacityMs: 3_000, busyMs: 30_000, spikeMs: 6_000, deadlineMs: 1_000 };
const QUICK = { processes: 1, capacityMs: 1_000, busyMs: 300, spikeMs: 300, deadlineMs: 200 };
const BUSY = { load: 0.7, workMs: 20 };
const SPIKE = { load: 3, workMs: 50 };
const PATIENT_MS = 30_000;
/** Libraries that run at the same time start this far apart, so that their arrivals do not coincide. */
const STAGGER_MS = 37;

/** One library, in processes of its own. */
interface Shop {
  readonly contender: Contender;
  readonly pool: Pool<Assignment, Job, Call[]>;
}

type Run = Omit<Job, 'from'>;

/** Runs these libraries at the same time, each on its own name. */
function measure(server: RedisProcess, shops: readonly Shop[], run: Run): Promise<Row[]> {
  return Promise.all(
    shops.map(async ({ contender, pool }, i) => {
      const key = `${run.key}:${contender.id}`;
      const calls = (await pool.run({ ...run, key, from: nowMs() + (i + 1) * STAGGER_MS })).flat();
      const counter = Number(await server.command('GET', key));
      return rowOf(contender, figuresOf(calls, run.forMs), remarksOn(calls, counter));
    }),
  );
}

function tableOf(id: string, title: string, rows: Row[], aims: Table['aims'] = []): Table {
  return { id, title, columns: COLUMNS, rows, aims, notes: [] };
}

export const overload: Part = {
  id: 'overload',
  what: 'one lock at 70 % of its capacity, and in a spike',
  async run({ quick, progress }) {
    const { processes, capacityMs, busyMs, spikeMs, deadlineMs } = quick ? QUICK : FULL;
    await using server = await startServer();
    await using link = await startLink(server.port);
    const shops = headliners.map((contender): Shop => {
      const common = { port: link.ports.lan, contender: originalId(contender.id) };
      const assignments = Array.from({ length: processes }, (_, index) => ({ ...common, index }));
      return { contender, pool: new Pool('parts/overload/overload-worker.js', assignments) };
    });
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
      progress('a busy lock');
      const busy = await trafficOf(BUSY, busyMs);
      // Below the capacity, the processes mostly sleep, so the libraries can run at once, and for longer.
      const waits = await measure(server, shops, { ...busy, key: 'busy', waitMs: PATIENT_MS });
      const tables = [tableOf('busy', `A busy lock: ${busy.text}`, waits)];
      const spike = await trafficOf(SPIKE, spikeMs);
      for (const hasDeadline of [false, true]) {
        const [key, what] = hasDeadline ? ['spike-deadline', 'spike with a deadline'] : ['spike', 'spike'];
        const rows: Row[] = [];
        for (const shop of shops) {
          progress(`a ${what}, ${shop.contender.label}`);
          rows.push(...(await measure(server, [shop], { ...spike, key, hasDeadline, waitMs: deadlineMs })));
        }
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
