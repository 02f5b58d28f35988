/**
 * Finds the waiters of dead processes, whose entries stay in a queue until a hand-off reaches them. It changes
 * nothing. A process that is subscribed is alive. For any other, the first matching row decides:
 *
 *     it joined the queue just now, or has a beacon (`protocol/beacon.ts`)    alive
 *     it has no subscriber, and would have written a beacon                   gone: left out
 *     otherwise, or if a read fails                                           unconfirmed: counted and marked
 */
import { BEACON_TTL_MS, beaconId, promisesBeacon } from '../protocol/beacon.ts';
import type { Session } from '../session/session.ts';
import type { DoubtfulProcess, QueueSurvey } from '../store/stored.ts';

type Verdict = 'alive' | 'gone' | 'unconfirmed';

/** Reads what a process has stored under this id. Rejects if that is not possible. */
export type ReadInfo = (id: string) => Promise<string | undefined>;

export interface Presence {
  /** How many entries belong to processes that are gone. */
  readonly gone: number;
  /** How many of the others may belong to such processes. */
  readonly unconfirmed: number;
  /** Leaves out the waiters that are gone, and marks the unconfirmed ones. */
  sift<W extends { readonly clientId: string }>(
    waiters: readonly W[],
  ): (W & { readonly unconfirmed?: true })[];
}

export async function presenceOf({ doubtful, unchecked }: QueueSurvey, read: ReadInfo): Promise<Presence> {
  const judged = doubtful.map(async (one) => [one.clientId, await verdictOn(one, read)] as const);
  const verdicts = new Map(await Promise.all(judged));
  const entriesWith = (verdict: Verdict) =>
    doubtful.reduce(
      (sum, { clientId, entries }) => sum + (verdicts.get(clientId) === verdict ? entries : 0),
      0,
    );
  return {
    gone: entriesWith('gone'),
    unconfirmed: entriesWith('unconfirmed') + unchecked,
    sift: (waiters) =>
      waiters
        .filter(({ clientId }) => verdicts.get(clientId) !== 'gone')
        .map((one) => (verdicts.get(one.clientId) === 'unconfirmed' ? { ...one, unconfirmed: true } : one)),
  };
}

async function verdictOn(
  { clientId, isUnheard, joinedAgoMs }: DoubtfulProcess,
  read: ReadInfo,
): Promise<Verdict> {
  if (joinedAgoMs < BEACON_TTL_MS) return 'alive';
  try {
    const [beacon, info] = await Promise.all([read(beaconId(clientId)), read(clientId)]);
    if (beacon !== undefined) return 'alive';
    return isUnheard && promisesBeacon(info) ? 'gone' : 'unconfirmed';
  } catch {
    return 'unconfirmed';
  }
}

/** The maximum number of waiters in an inspection. */
export const MAX_WAITERS = 100;

interface Queue<W> {
  readonly waiters: readonly W[];
  readonly queueLength: number;
  readonly survey?: QueueSurvey | undefined;
}

/** A queue without the waiters that are gone. `doubt` has the field `unconfirmed`, unless that would be 0. */
export async function livingQueue<W extends { readonly clientId: string }>(
  session: Session,
  { waiters, queueLength, survey = { doubtful: [], unchecked: 0 } }: Queue<W>,
) {
  const { gone, unconfirmed, sift } = await presenceOf(survey, (id) =>
    session.store.processInfo(id, session.limits()),
  );
  return {
    waiters: sift(waiters).slice(0, MAX_WAITERS),
    queueLength: queueLength - gone,
    doubt: unconfirmed > 0 ? { unconfirmed } : {},
  };
}
