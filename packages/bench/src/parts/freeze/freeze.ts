/** Redis freezes under a steady load of free locks. Each library runs alone, on a server of its own. */
import { startServer } from '@holdfast/testkit';
import { nowMs, sleepUntil } from '../../clock.ts';
import { type Contender, messageOf, originalId } from '../../libraries/contender.ts';
import { headliners } from '../../libraries/index.ts';
import { type Column, type Part, type Row, rowOf, type Settings, type Table } from '../../part.ts';
import { Pool } from '../../pool.ts';
import type { Assignment, Job, Reply } from './freeze-worker.ts';
import { secondsToRecover } from './timeline.ts';

/** The times are in seconds. */
interface Size {
  readonly perSecond: number;
  readonly warmUp: number;
  readonly freezeAt: number;
  readonly resumeAt: number;
  readonly endAt: number;
}

const FULL: Size = { perSecond: 2_000, warmUp: 4, freezeAt: 5, resumeAt: 17, endAt: 45 };
const QUICK: Size = { perSecond: 50, warmUp: 0, freezeAt: 1, resumeAt: 2, endAt: 3 };
const WORK_MS = 20;

const COLUMNS: readonly Column[] = [
  { id: 'recoverySeconds', label: 'back to normal after, s', digits: 0, better: 'less' },
  { id: 'failed', label: 'failed calls', digits: 0, better: 'less' },
  { id: 'peakMb', label: 'peak memory, MB', digits: 0, better: 'less' },
];

async function measure(contender: Contender, size: Size): Promise<Row> {
  const { perSecond, warmUp, freezeAt, resumeAt, endAt } = size;
  await using server = await startServer();
  await using pool = new Pool<Assignment, Job, Reply>('parts/freeze/freeze-worker.js', [
    { port: server.port, contender: originalId(contender.id) },
  ]);
  const load = { perSecond, workMs: WORK_MS };
  await pool.ready;
  await pool.run({ ...load, from: nowMs(), seconds: warmUp });
  const from = nowMs();
  const freezeServer = async (): Promise<void> => {
    await sleepUntil(from + freezeAt * 1_000);
    server.stop();
    await sleepUntil(from + resumeAt * 1_000);
    server.cont();
  };
  const [[reply]] = await Promise.all([pool.run({ ...load, from, seconds: endAt }), freezeServer()]);
  const { timeline, failed, peakMb } = reply;
  const recoverySeconds = secondsToRecover(timeline.slice(resumeAt));
  const remark = Number.isNaN(recoverySeconds) ? `no recovery in ${endAt - resumeAt} s` : undefined;
  return {
    ...rowOf(contender, { recoverySeconds, failed, peakMb }, remark),
    finishedPerSecond: timeline.map(({ finished }) => finished),
  };
}

export const freeze: Part = {
  id: 'freeze',
  what: 'recovery after Redis was frozen under load',
  async run({ quick, progress }: Settings): Promise<Table[]> {
    const size = quick ? QUICK : FULL;
    const { perSecond, freezeAt, resumeAt } = size;
    const rows: Row[] = [];
    for (const contender of headliners) {
      progress(contender.label);
      const failure = (error: unknown): Row => rowOf(contender, {}, `did not run: ${messageOf(error)}`);
      rows.push(await measure(contender, size).catch(failure));
    }
    const title = `A freeze of ${resumeAt - freezeAt} s at ${perSecond.toLocaleString('en-US')} free locks a second`;
    const frozen = { from: freezeAt, to: resumeAt };
    return [{ id: 'freeze', title, columns: COLUMNS, rows, aims: [], notes: [], frozen }];
  },
};
