/**
 * The notes that say what the holder of a lease waits for. Each is a small key on the server, written by the holder's process, that expires
 * after two seconds. The key's name is a digest of the holderId, so it does not reveal what proves ownership.
 */

import type { Subject } from '../errors.ts';
import type { Hold } from '../lease/hold.ts';
import type { Session } from '../session/session.ts';
import type { CallLimits, Store } from '../store/store.ts';
import { crypto } from '../util/crypto.ts';

/** How long a note lives, and so how long others believe the note of a process that has died. */
const NOTE_MS = 2_000;
const MAX_TEXT = 100_000;

export interface Wait {
  /** Unique: the digest of the waiting acquire's holderId. */
  readonly id: string;
  readonly kind: Subject['kind'];
  readonly name: string;
  /** How many permits of a semaphore it wants. */
  readonly permits: number;
  /** For an upgrade: the digest of the lease that it would change. That lease is not in its way. */
  readonly own?: string;
  /** The Holdfast instance that waits. */
  readonly clientId: string;
  /** When the wait began, by the process's wall clock, in ms. Only shown to people. */
  readonly since: number;
  /**
   * Since when the caller has held something, in ms: the wall clock at the start of the process, plus monotonic time. The caller with the
   * latest time is the victim.
   */
  readonly heldSince: number;
}

/**
 * A digest of the holderId (without its fencing token) and the name. The name is needed because locks that one script has acquired share a
 * holderId.
 */
export function digestOf(holderId: string, name: string): string {
  return crypto().createHash('sha256').update(`${holderId} ${name}`).digest('base64url').slice(0, 22);
}

/** The waits of this process, by the digest of each lease that their callers hold. */
const noted = new Map<string, Set<Wait>>();

/** Whether the holder of this lease, which must belong to this process, waits for something. */
export function isWaiting(holderId: string, name: string): boolean {
  return noted.size > 0 && noted.has(digestOf(holderId, name));
}

/** Writes or refreshes the note that the holder of `hold` waits. One round trip. */
export function note(hold: Hold, wait: Wait, limits: CallLimits): Promise<void> {
  const digest = digestOf(hold.holderId, hold.target.name);
  const all = noted.get(digest) ?? new Set();
  noted.set(digest, all.add(wait));
  return write(hold.session, digest, all, limits);
}

/** Removes the wait from the note, and the note with its last wait. */
export function unnote(hold: Hold, wait: Wait, limits: CallLimits): Promise<void> {
  const digest = digestOf(hold.holderId, hold.target.name);
  const all = noted.get(digest);
  if (!all?.delete(wait)) return Promise.resolve();
  if (all.size === 0) noted.delete(digest);
  return write(hold.session, digest, all, limits);
}

function write(
  { store }: Session,
  digest: string,
  waits: ReadonlySet<Wait>,
  limits: CallLimits,
): Promise<void> {
  const text = waits.size === 0 ? undefined : JSON.stringify([...waits]);
  return store.waits.note(digest, text, NOTE_MS, limits);
}

/** Reads what the holder of a lease waits for. */
export async function waitsOf(store: Store, digest: string, limits: CallLimits): Promise<readonly Wait[]> {
  return parsed(await store.waits.noted(digest, limits));
}

/** Other processes write the notes, so everything that does not have the right form is ignored. */
function parsed(text: string | undefined): readonly Wait[] {
  if (text === undefined || text.length > MAX_TEXT) return [];
  try {
    const list: unknown = JSON.parse(text);
    return Array.isArray(list) ? list.filter(isWait) : [];
  } catch {
    return [];
  }
}

function isWait(one: unknown): one is Wait {
  if (typeof one !== 'object' || one === null) return false;
  const { id, kind, name, permits, own, clientId, since, heldSince } = one as Record<string, unknown>;
  return (
    (kind === 'lock' || kind === 'semaphore' || kind === 'read-write lock') &&
    [id, name, clientId].every((text) => typeof text === 'string' && text !== '') &&
    (own === undefined || typeof own === 'string') &&
    typeof since === 'number' &&
    typeof heldSince === 'number' &&
    typeof permits === 'number'
  );
}
