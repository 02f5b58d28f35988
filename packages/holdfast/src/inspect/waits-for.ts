/**
 * Builds the `waits` field of an inspection: what the holders of a lock or semaphore wait for. It reads the
 * notes that their processes write for deadlock detection (`deadlock/notes.ts`).
 */

import type { Graph } from '../deadlock/graph.ts';
import type { Wait } from '../deadlock/notes.ts';
import { readGraph } from '../deadlock/read-graph.ts';
import type { Subject, WaitLink } from '../errors.ts';
import { processInfosOf } from '../session/process-info.ts';
import type { Session } from '../session/session.ts';

/** The instances whose inspections leave `waits` empty. See `admin/without-waits.ts`. */
export const withoutWaits: WeakSet<Session> = new WeakSet();

/**
 * The transitive waits of the holders of `subject`. Empty if they cannot be read, so that `inspect` can still
 * show the rest.
 */
export async function waitsFor(session: Session, subject: Subject): Promise<readonly WaitLink[]> {
  if (withoutWaits.has(session)) return [];
  const { kind, name } = subject;
  return linksFrom(session, { kind, name }).catch(() => []);
}

/** A wait, with the name of the lock or semaphore that its caller holds meanwhile. */
interface Link {
  readonly holds: string;
  readonly wait: Wait;
}

async function linksFrom(session: Session, subject: Subject): Promise<WaitLink[]> {
  // `direct` has the waits of the subject's own holders, and `graph` all waits that those lead to.
  const { direct, graph } = await readGraph(session.store, subject, session.limits());
  const links = [...direct.map((wait) => ({ holds: subject.name, wait })), ...linksOf(graph)];
  const distinct = [...new Map(links.map((link) => [`${link.wait.id} ${link.holds}`, link])).values()];
  const infoFor = await processInfosOf(
    session,
    distinct.map(({ wait }) => wait.clientId),
  );
  return distinct.map(({ holds, wait: { clientId, name, kind, since } }) => ({
    process: infoFor(clientId),
    holds,
    waitsFor: name,
    kind,
    waitedMs: Math.max(0, Date.now() - since),
  }));
}

/**
 * For each wait in the graph, `blockers` says what the holders of the wanted lock wait for themselves. If
 * somebody waits for A, whose holder waits for B, that gives the link "holds A, waits for B".
 */
function linksOf(graph: Graph): Link[] {
  return [...graph.values()].flatMap(({ wait: { name }, blockers }) =>
    [...blockers.values()].flat().map((wait) => ({ holds: name, wait })),
  );
}
