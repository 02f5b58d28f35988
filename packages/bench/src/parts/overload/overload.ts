/** A flash sale: one name, with a load from well below its capacity to ten times as much. */
import { type RedisProcess, startServer } from '@holdfast/testkit';
import { nowMs } from '../../clock.ts';
import type { Contender } from '../../libraries/contender.ts';
import { holdfast } from '../../libraries/holdfast.ts';
import { redisSemaphore } from '../../libraries/redis-semaphore.ts';
import { redlock5 } from '../../libraries/redlock5.ts';
import { startLink } from '../../link/link.ts';
import { scheduleOf } from './schedule.ts';
import { atLeast, figureOf, type Part, type Row, rowOf, type Table } from '../../part.ts';
import { Pool } from '../../pool.ts';
import { transact, watch } from '../market/techniques.ts';
import { COLUMNS, figuresOf, remarksOn, type Window } from './figures.ts';
import type { Assignment, Call, Job } from './overload-worker.ts';
import { WORK_MS } from './sale.ts';

/** As multiples of the capacity. */
export const OVERLOADS: readonly number[] = [0.3, 0.7, 1, 2, 5, 10];
const ROUND_TRIP_MS = 10;
/** Two for each of three processes. */
const LOOPS = 2;
const CLOSED_LOOP_WAIT_MS = 30_000;
/** Libraries that run at the same time start this far apart, so that their arrivals do not coincide. */
const STAGGER_MS = 37;

const USE: Contender = { ...holdfast, label: 'Holdfast, use()' };
const CONTENDERS: readonly Contender[] = [USE, transact, redisSemaphore, redlock5, watch];

const FULL = {
  loads: OVERLOADS,
  processes: 3,
  waitMs: 2_000,
  closedLoop: { rampUpMs: 1_000, countMs: 3_000 },
  light: { rampUpMs: 1_000, countMs: 12_000 },
  // At twice the capacity, the waits in a queue take twice `waitMs` to reach `waitMs`.
  heavy: { rampUpMs: 4_000, countMs: 3_500 },
};
const BRIEF: Window = { rampUpMs: 0, countMs: 300 };
const QUICK = { loads: [0.3, 10], processes: 1, waitMs: 100, closedLoop: BRIEF, light: BRIEF, heavy: BRIEF };

/** One library, in processes of its own. */
interface Shop {
  readonly contender: Contender;
  readonly pool: Pool<Assignment, Job, Call[]>;
}

interface Run extends Pick<Job, 'load' | 'waitMs'> {
  readonly id: string;
  readonly window: Window;
}

async function measure(server: RedisProcess, shops: readonly Shop[], run: Run): Promise<Row[]> {
  const { id, window, ...job } = run;
  return await Promise.all(
    shops.map(async ({ contender, pool }, i) => {
      const key = `${id}:${contender.id}`;
      const calls = (await pool.run({ ...job, key, from: nowMs() + (i + 1) * STAGGER_MS })).flat();
      const counter = Number(await server.command('GET', key));
      return rowOf(contender, figuresOf(calls, window), remarksOn(calls, counter));
    }),
  );
}

async function measureInTurn(server: RedisProcess, shops: readonly Shop[], run: Run): Promise<Row[]> {
  const rows: Row[] = [];
  for (const shop of shops) rows.push(...(await measure(server, [shop], run)));
  return rows;
}

const lengthOf = ({ rampUpMs, countMs }: Window): number => rampUpMs + countMs;

/** Also warms up the processes. */
async function capacityTable(server: RedisProcess, shops: readonly Shop[], window: Window): Promise<Table> {
  const load = { loops: LOOPS, forMs: lengthOf(window) };
  const id = 'overload-capacity';
  const rows = await measureInTurn(server, shops, { id, window, load, waitMs: CLOSED_LOOP_WAIT_MS });
  const title = `Capacity of one name, ${WORK_MS} ms of work, ${ROUND_TRIP_MS} ms round trip`;
  const notes = ['Two workers in each process, in a closed loop.'];
  return { id, title, columns: COLUMNS, rows, aims: [], notes };
}

export const overload: Part = {
  id: 'overload',
  what: 'one name at 0.3 to 10 times its capacity',
  async run({ quick, progress }) {
    const { loads, processes, waitMs, closedLoop, light, heavy } = quick ? QUICK : FULL;
    await using server = await startServer();
    await using link = await startLink(server.port, ROUND_TRIP_MS);
    const shops = CONTENDERS.map((contender): Shop => {
      const common = { port: link.ports.lan, contender: contender.id };
      const assignments = Array.from({ length: processes }, (_, index) => ({ ...common, index }));
      return { contender, pool: new Pool('parts/overload/overload-worker.js', assignments) };
    });
    try {
      await Promise.all(shops.map(({ pool }) => pool.ready));
      progress('capacity');
      const closed = await capacityTable(server, shops, closedLoop);
      const capacity = figureOf(closed.rows, USE.id, 'perSecond');
      const tables: Table[] = [];
      for (const load of loads) {
        const perSecond = load * capacity;
        const title = `${load} × the capacity of use(): ${perSecond.toFixed(0)} callers a second`;
        progress(title);
        // Up to the capacity, the processes mostly sleep, so the libraries can run at once, and for longer.
        const [window, measureAll] = load <= 1 ? [light, measure] : [heavy, measureInTurn];
        const arrivals = scheduleOf({ perSecond, runMs: lengthOf(window), names: 1, skew: 0 }, processes);
        const id = `overload-${load}`;
        const rows = await measureAll(server, shops, { id, window, waitMs, load: { arrivals } });
        const notes = [`Counted for ${window.countMs / 1_000} s. Callers give up after ${waitMs / 1_000} s.`];
        const share = figureOf(rows, USE.id, 'perSecond') / capacity;
        const aims =
          load < 2 ? [] : [atLeast(`use() at ${load} × its capacity: served / capacity`, share, 0.85)];
        tables.push({ id, title, columns: COLUMNS, rows, aims, notes });
      }
      return [closed, ...tables];
    } finally {
      await Promise.all(shops.map(({ pool }) => pool[Symbol.asyncDispose]()));
    }
  },
};
