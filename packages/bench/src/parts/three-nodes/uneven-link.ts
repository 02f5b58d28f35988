/** A semaphore over a quorum whose nodes get the same requests in different orders. */
import type { ClosedLoop } from '../../closed-loop/closed-loop.ts';
import { controlOf, TTL_MS } from '../../libraries/contender.ts';
import { holdfast, holdfastOnOneServer } from '../../libraries/holdfast.ts';
import { redisSemaphore } from '../../libraries/redis-semaphore.ts';
import type { UnevenDelay } from '../../link/link.ts';
import { atLeast, type Part, type Row, ratioOf } from '../../part.ts';
import { WARM_UP_MS } from '../closed-loop-table.ts';
import { COLUMNS, measure, NOTE, startNodes } from './nodes.ts';

const DELAY: UnevenDelay = { minMs: 0.5, maxMs: 5 };
const CONTENDERS = [holdfast, holdfastOnOneServer, redisSemaphore, controlOf(holdfast)];

/** If they never waited, the 640 callers would finish a job every 2 s each, and use 16 of the 20 permits. */
const LOOP: ClosedLoop = {
  kind: 'quorum-semaphore',
  limit: 20,
  processes: 4,
  workers: 160,
  holdMs: 50,
  meanPauseMs: 1_950,
  ttlMs: TTL_MS,
  warmUpMs: WARM_UP_MS,
  runMs: 10_000,
};
const QUICK = { processes: 2, workers: 10, meanPauseMs: 50, warmUpMs: 150, runMs: 300 };

export const unevenLink: Part = {
  id: 'uneven-link',
  what: "a quorum's semaphore at 80 % of its limit, over links with uneven latency",
  async run({ quick, progress }) {
    await using quorum = await startNodes(DELAY);
    const rows: Row[] = [];
    for (const contender of CONTENDERS) {
      progress(contender.label);
      rows.push(await measure(contender, quorum.nodes, 'lan', { ...LOOP, ...(quick && QUICK) }));
    }
    const ratio = ratioOf(rows, holdfast.id, holdfastOnOneServer.id, 'perSecond');
    const table = {
      id: 'uneven-link',
      title: `A semaphore at 80 % of its limit, ${DELAY.minMs} to ${DELAY.maxMs} ms each way`,
      columns: COLUMNS,
      rows,
      aims: [atLeast("uneven link: a quorum's jobs / one server's", ratio, 300 / 320)],
      notes: [NOTE],
    };
    return [table];
  },
};
