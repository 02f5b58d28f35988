/** The cold start, which a serverless function pays again and again. */
import { startServer } from '@holdfast/testkit';
import { originalId } from '../libraries/contender.ts';
import { headliners } from '../libraries/index.ts';
import type { Column, Part } from '../part.ts';
import { Pool } from '../pool.ts';
import { inRounds, summaryRow } from '../rounds.ts';
import type { ColdStart, Job } from './weight-worker.ts';

const COLUMNS: readonly Column[] = [
  { id: 'importMs', label: 'import and set-up, ms', digits: 1, better: 'less' },
  { id: 'coldMs', label: 'with the first lock, ms', digits: 1, better: 'less' },
];

export const weight: Part = {
  id: 'weight',
  what: 'the cold start: import and first lock',
  async run({ quick }) {
    await using server = await startServer();
    const runners = await inRounds(headliners, quick ? 1 : 21, async ({ id }) => async () => {
      await using worker = new Pool<object, Job, ColdStart>('parts/weight-worker.js', [{}]);
      return (await worker.run({ contender: originalId(id), port: server.port }))[0];
    });
    // A start has a firm minimum, and interference adds up to as much again.
    const fastest = (values: readonly number[]) => Math.min(...values);
    const rows = runners.map((runner) => summaryRow(runner, (round) => round, fastest));
    const notes = [
      'In a new process, on loopback, once the Redis client has connected. The fastest of all rounds.',
    ];
    return [{ id: 'weight', title: 'The cold start', columns: COLUMNS, rows, aims: [], notes }];
  },
};
