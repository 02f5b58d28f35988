/**
 * Blocks the event loop of a holder between its check of the signal and its write, for longer than its lease.
 * No lock can prevent that late write, but the resource refuses it by its fencing token.
 */

import type { Evidence } from '../check/evidence.ts';
import { startTestbed } from '../harness/testbed.ts';
import { type Result, runTrial } from '../harness/trial.ts';
import { type Outcome, outcomeOf, type Scenario } from './scenario.ts';

/** With these settings, another caller gets the lock and writes while a holder is blocked. */
export const BLOCKING = { workers: 8, blocks: 0.08, ttlMs: 150, longHolds: 0 } as const;

/** Counts the writes of blocked holders that came after another caller's write. */
export const lateWrites = (
  { evidence: { writes, blocked } }: Pick<Result, 'evidence'>,
  accepted: boolean,
): number =>
  writes.filter((write) => blocked.has(write.id) && write.accepted === accepted && isLate(write, writes))
    .length;

interface Written {
  readonly id: string;
  readonly name: string;
  readonly token: number;
  readonly at: number;
}

const isLate = (write: Written, all: readonly Written[]): boolean =>
  all.some(({ name, token, at }) => name === write.name && token > write.token && at < write.at);

/** A job that blocks the event loop also outlasts the leases of the jobs that were granted with it. */
async function jobs(seed: number): Promise<Outcome> {
  await using testbed = await startTestbed();
  const wanted = { block: 10 };
  const plan = {
    ...BLOCKING,
    subject: { kind: 'jobs' },
    workers: 2,
    callers: 1,
    waitMs: 30_000,
    durationMs: 2_000,
    allowedErrors: ['LeaseLostError'],
    isEnough: (evidence: Evidence) => evidence.blocked.size >= wanted.block,
  } as const;
  const result = await runTrial(testbed, plan, seed);
  return {
    ...outcomeOf({ what: 'synchronous jobs', result, wanted }),
    acquisitions: result.evidence.jobs.length,
  };
}

export const blocked: Scenario = {
  id: 'blocked',
  what: 'event loop blocked between check and write; the fenced resource refuses the late write',
  async run({ full, seed }) {
    await using testbed = await startTestbed();
    const wanted = full ? 200 : 30;
    const isEnough = (evidence: Evidence): boolean =>
      Math.min(evidence.blocked.size, lateWrites({ evidence }, false)) >= wanted;
    const result = await runTrial(
      testbed,
      { ...BLOCKING, durationMs: full ? 27_000 : 4_500, isEnough },
      seed,
    );
    const refused = lateWrites(result, false);
    const outcome = outcomeOf({ what: '8 locks', result, wanted: { block: wanted } });
    return [
      {
        ...outcome,
        hits: [...outcome.hits, { fault: 'late writes refused', hits: refused, wanted }],
        notes: [`${lateWrites(result, true)} late writes accepted, ${refused} refused`],
      },
      await jobs(seed),
    ];
  },
};
