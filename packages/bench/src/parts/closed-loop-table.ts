/** The figures of a workload, as rows: several runs of each contender, in turns. */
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

/** A service runs for days. After so long a workload does as much in a second as later, whoever's library it uses. */
export const WARM_UP_MS = 4_000;

export const CLOSED_LOOP_COLUMNS: readonly Column[] = [
  { id: 'use', label: 'in use, %', digits: 1, better: 'more' },
  { id: 'perSecond', label: 'grants/s', digits: 0, better: 'more' },
  { id: 'p50', label: 'p50 wait, ms', digits: 1 },
  { id: 'p99', label: 'p99, ms', digits: 0, better: 'less' },
  { id: 'max', label: 'longest, ms', digits: 0, better: 'less' },
  { id: 'jain', label: 'Jain', digits: 3, better: 'more' },
  { id: 'commands', label: 'commands', digits: 1, better: 'less' },
  { id: 'bytes', label: 'bytes', digits: 0, better: 'less' },
  { id: 'serverUs', label: 'server CPU, µs', digits: 0, better: 'less' },
];

export const CLOSED_LOOP_NOTE =
  'In use: time held / time run (holding by a timer). Waits: from the first ask to the grant, over all failures; those cut off by the end count as long as they had lasted. Jain: 1 when every worker got the lock as often as the others. Commands, bytes (both ways) and the processor time of the server: per acquisition.';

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
      // Whoever broke down does not get better.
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
