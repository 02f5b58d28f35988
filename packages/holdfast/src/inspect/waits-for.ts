/** Reads what the holders of a lock or semaphore wait for, from the notes that their processes write for finding deadlocks. */

import type { Graph } from '../deadlock/graph.ts';
import { lookFrom } from '../deadlock/look.ts';
import { digestOf, type Wait, waitsOf } from '../deadlock/notes.ts';
import type { Subject, WaitLink } from '../errors.ts';
import { type ProcessCard, processInfoOf } from '../session/process-info.ts';
import type { Session } from '../session/session.ts';

/**
 * The waits of the holders of `subject`, and of all holders behind them. Empty if they cannot be read, so that `inspect` can still show the
 * rest.
 */
export async function waitsFor(session: Session, subject: Subject): Promise<readonly WaitLink[]> {
  const { kind, name } = subject;
  return linksFrom(session, { kind, name }).catch(() => []);
}

interface Link {
  readonly holds: string;
  readonly wait: Wait;
}

async function linksFrom(session: Session, subject: Subject): Promise<WaitLink[]> {
  const { store } = session;
  const limits = session.limits();
  const holders = (await store.waits.holders(subject, limits)) ?? [];
  const digests = holders.map((one) => digestOf(one, subject.name));
  const first = (await Promise.all(digests.map((digest) => waitsOf(store, digest, limits)))).flat();
  const graphs = await Promise.all(first.map((wait) => lookFrom(store, wait, limits)));
  const links = [...first.map((wait) => ({ holds: subject.name, wait })), ...graphs.flatMap(linksOf)];
  const each = new Map(links.map((link) => [`${link.wait.id} ${link.holds}`, link]));
  return Promise.all([...each.values()].map((link) => told(session, link)));
}

function linksOf(graph: Graph): Link[] {
  return [...graph.values()].flatMap(({ wait: { name }, inTheWay }) =>
    [...inTheWay.values()].flat().map((wait) => ({ holds: name, wait })),
  );
}

async function told(session: Session, { holds, wait }: Link): Promise<WaitLink> {
  const process: ProcessCard = await processInfoOf(session, wait.clientId);
  const waitedMs = Math.max(0, Date.now() - wait.since);
  return { process, holds, waitsFor: wait.name, kind: wait.kind, waitedMs };
}
