/** Table rows from interleaved closed-loop runs of each contender. */
import type { RedisProcess } from '@holdfast/testkit';
import {
  type ClosedLoop,
  type ClosedLoopResult,
  type Outcome,
  runClosedLoop,
} from '../closed-loop/closed-loop.ts';
import type { Contender } from '../libraries/contender.ts';
import { type Column, type Row, rowOf } from '../part.ts';
import { median } from '../stats.ts';

/** After this long, the throughput of every library is steady. */
export const WARM_UP_MS = 4_000;

export const CLOSED_LOOP_COLUMNS: readonly Column[] = [
  { id: 'use', label: 'in use, %', digits: 1, better: 'more' },
  { id: 'perSecond', label: 'grants/s', digits: 0, better: 'more' },
  { id: 'p50', label: 'p50 wait, ms', digits: 1 },
  { id: 'p99', label: 'p99, ms', digits: 0, better: 'less' },
  { id: 'max', label: 'longest wait, ms', digits: 0, better: 'less' },
  { id: 'jain', label: 'fairness (Jain)', digits: 3, better: 'more' },
  { id: 'commands', label: 'commands', digits: 1, better: 'less' },
  { id: 'bytes', label: 'bytes', digits: 0, better: 'less' },
  { id: 'serverUs', label: 'server CPU, µs', digits: 0, better: 'less' },
];

export const CLOSED_LOOP_NOTE =
  'Waits include retries, and unfinished ones count up to the end of the run. Jain’s index is 1 if all workers got the lock equally often. Commands, bytes (both directions) and server CPU are per acquisition.';

export async function closedLoopRows(
  contenders: readonly Contender[],
  servers: readonly RedisProcess[],
  workload: ClosedLoop,
  rounds: number,
  progress: (text: string) => void,
): Promise<Row[]> {
  const outcome = new Map<Contender, Outcome<ClosedLoopResult>[]>(contenders.map((one) => [one, []]));
  for (let i = 0; i < rounds; i++)
    for (const [one, measured] of outcome) {
      // Skip a contender that has failed.
      if (measured.some((run) => 'failed' in run)) continue;
      progress(`${one.label}, held ${workload.holdMs} ms`);
      measured.push(await runClosedLoop(one, servers, workload));
    }
  return [...outcome].map(([one, measured]) => rowOfRuns(one, measured));
}

function rowOfRuns(contender: Contender, runs: readonly Outcome<ClosedLoopResult>[]): Row {
  const measured = runs.flatMap((run) => ('measured' in run ? [run.measured] : []));
  const broken = runs.find((run) => 'failed' in run);
  if (broken !== undefined) return rowOf(contender, {}, `did not run: ${broken.failed}`);
  const over = (key: keyof Omit<ClosedLoopResult, 'word'>) => median(measured.map((one) => one[key]));
  return rowOf(
    contender,
    {
      use: over('use') * 100,
      perSecond: over('perSecond'),
      p50: over('waitP50Ms'),
      p99: over('waitP99Ms'),
      max: Math.max(...measured.map(({ waitMaxMs }) => waitMaxMs)),
      jain: over('jain'),
      commands: over('commands'),
      bytes: over('bytes'),
      serverUs: over('serverUs'),
    },
    measured.find(({ word }) => word)?.word,
  );
}
