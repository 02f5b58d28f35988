/**
 * Lets the deadlock checks of an instance that begin at about the same time share their first reading.
 * Otherwise, in a chain of holders that wait for each other, each check would read all those before it.
 */

import type { Session } from '../session/session.ts';
import { sharedByCalls } from '../util/runtime.ts';
import type { Reads } from './read-graph.ts';

/** No more than the shortest interval between checks, so that a watch never gets the same reading twice. */
const SHARED_FOR_MS = 20;

const latest = sharedByCalls(() => new WeakMap<Session, { reads: Reads; until: number }>());

export function sharedReads(session: Session): Reads {
  const now = session.clock.now();
  const known = latest().get(session);
  if (known !== undefined && now < known.until) return known.reads;
  const reads: Reads = new Map();
  latest().set(session, { reads, until: now + SHARED_FOR_MS });
  return reads;
}

/** Call it when a wait begins, since the earlier reads lack its note. */
export function dropSharedReads(session: Session): void {
  latest().delete(session);
}
