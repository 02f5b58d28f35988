/** Collects all locks and semaphores with their holders, for `ls` and `top`. */

import type {
  Holdfast,
  Inspection,
  ProcessCard,
  ReadWriteInspection,
  SemaphoreInspection,
  WaitLink,
} from 'holdfast';
import { NO_SCAN_MESSAGE } from '../connect/endpoint.ts';
import { type AdminSession, servers } from '../connect/session.ts';
import { unavailable } from '../format/failure.ts';
import type { Kind } from '../internal.ts';
import { missedRenewalMs } from './renewal.ts';
import { type Bounds, type Found, scanLocks, type Truncation } from './scan.ts';

export interface Entry {
  readonly name: string;
  readonly kind: Kind;
  readonly limit: number | undefined;
  readonly held: number;
  readonly holders: readonly Holder[];
  readonly queueLength: number;
  /** The first 100 waiters. */
  readonly queue: readonly Waiter[];
  /** What the holders are waiting for, transitively. */
  readonly waits: readonly WaitLink[];
  readonly fencingToken: number | undefined;
  /** Time until the first lock or permit that `minHoldMs` or a cooldown keeps reserved becomes free. */
  readonly freeAgainInMs?: number | undefined;
  /** Why details are unavailable. */
  readonly note: string | undefined;
}

export interface Holder {
  readonly holder: ProcessCard;
  /** For a read-write lock. */
  readonly mode?: 'read' | 'upgradeable' | 'write';
  readonly permits: number;
  readonly slots: readonly number[];
  readonly fencingToken: number | undefined;
  readonly heldForMs: number | undefined;
  readonly remainingMs: number | undefined;
  /** The TTL that each renewal sets; `undefined` if the lease is not renewed, or its process does not publish it. */
  readonly ttlMs?: number | undefined;
  /** Time since the last renewal, if the next one is overdue. */
  readonly missedRenewalMs?: number | undefined;
}

interface Waiter {
  readonly waiter: ProcessCard;
  /** For a read-write lock. */
  readonly wants?: 'read' | 'upgradeable' | 'write' | 'upgrade';
  readonly permits: number;
  readonly waitedMs: number;
}

export interface Overview {
  readonly entries: readonly Entry[];
  readonly looked: number;
  readonly cut: Truncation | undefined;
}

/** How many locks are inspected at the same time. */
const CONCURRENCY = 32;

export async function findAll(session: AdminSession, pattern: string, bounds: Bounds) {
  if (session.proxied) throw unavailable(NO_SCAN_MESSAGE);
  const { connections, prefix } = session;
  const scans = await Promise.all(
    servers(connections).map(({ redis }) =>
      scanLocks(redis, prefix, pattern, bounds).catch((error: unknown) => {
        // A minority of a quorum may be down.
        if (session.quorum) return { found: [], looked: 0, cut: undefined };
        throw error;
      }),
    ),
  );
  const found = new Map(scans.flatMap((scan) => scan.found.map((one) => [one.name, one])));
  return {
    found: [...found.values()].sort((a, b) => (a.name < b.name ? -1 : 1)),
    looked: scans.reduce((sum, { looked }) => sum + looked, 0),
    cut: scans.find(({ cut }) => cut !== undefined)?.cut,
  };
}

export async function overview(session: AdminSession, pattern: string, bounds: Bounds): Promise<Overview> {
  const { found, looked, cut } = await findAll(session, pattern, bounds);
  const entries: Entry[] = [];
  for (let from = 0; from < found.length; from += CONCURRENCY)
    entries.push(
      ...(await Promise.all(found.slice(from, from + CONCURRENCY).map((one) => inspectEntry(session, one)))),
    );
  return {
    entries: entries.filter(({ kind, held, queueLength }) => kind === 'semaphore' || held + queueLength > 0),
    looked,
    cut,
  };
}

async function inspectEntry({ holdfast, quorum }: AdminSession, { name, kind }: Found): Promise<Entry> {
  if (kind === 'slots' && !quorum)
    return placeholderEntry(name, kind, 'stored on a quorum; inspect it with --quorum');
  try {
    return await INSPECT[kind === 'slots' ? 'semaphore' : kind](holdfast, name);
  } catch (error) {
    // The key was deleted or changed type after the scan.
    return placeholderEntry(name, kind, (error as Error).message);
  }
}

/** The inspection call for each kind. */
export const INSPECT: Record<Kind, (holdfast: Holdfast, name: string) => Promise<Entry>> = {
  lock: async (holdfast, name) => lockEntry(await holdfast.inspect(name)),
  semaphore: async (holdfast, name) => semaphoreEntry(await holdfast.semaphore(name).inspect()),
  'read-write lock': async (holdfast, name) => readWriteEntry(await holdfast.readWrite(name).inspect()),
};

function placeholderEntry(name: string, kind: Found['kind'], note: string): Entry {
  const nothing = {
    limit: undefined,
    held: 0,
    holders: [],
    queueLength: 0,
    queue: [],
    waits: [],
    fencingToken: undefined,
  };
  return { name, kind: kind === 'slots' ? 'semaphore' : kind, ...nothing, note };
}

function lockEntry(inspection: Inspection): Entry {
  const { name, state, foreign, holder, heldForMs, remainingMs, ttlMs, fencingToken } = inspection;
  const { freeAgainInMs, queueLength, queue, waits } = inspection;
  const lease = { permits: 1, slots: [], fencingToken, heldForMs, remainingMs, ttlMs };
  return {
    name,
    kind: 'lock',
    limit: 1,
    held: state === 'held' ? 1 : 0,
    holders: holder === undefined ? [] : [withRenewalStatus({ holder, ...lease })],
    queueLength,
    queue: queue.map((one) => ({ ...one, permits: 1 })),
    waits,
    fencingToken,
    freeAgainInMs,
    note: foreign ? foreignNote(remainingMs) : undefined,
  };
}

function withRenewalStatus(lease: Holder): Holder {
  return { ...lease, missedRenewalMs: missedRenewalMs(lease) };
}

function foreignNote(remainingMs: number | undefined): string {
  return remainingMs === undefined
    ? 'held by another library, WITHOUT an expiry'
    : `held by another library, expires in ${Math.round(remainingMs)} ms`;
}

function semaphoreEntry(inspection: SemaphoreInspection): Entry {
  const { name, limit, held, leases, cooling, queueLength, queue, waits } = inspection;
  return {
    name,
    kind: 'semaphore',
    limit,
    held,
    holders: leases.map(withRenewalStatus),
    queueLength,
    queue,
    waits,
    fencingToken: undefined,
    freeAgainInMs: cooling[0]?.freeAgainInMs,
    note: undefined,
  };
}

function readWriteEntry({ name, leases, cooling, queueLength, queue }: ReadWriteInspection): Entry {
  return {
    name,
    kind: 'read-write lock',
    limit: undefined,
    held: leases.length + cooling.length,
    holders: leases.map((one) => withRenewalStatus({ ...one, permits: 1, slots: [] })),
    queueLength,
    queue: queue.map((one) => ({ ...one, permits: 1 })),
    waits: [],
    fencingToken: undefined,
    freeAgainInMs: cooling[0]?.freeAgainInMs,
    note: undefined,
  };
}

/** The HELD column: `1/1` for a lock, `2/5` for a semaphore, `3 reading` or `writing` for a read-write lock. */
export function heldText({ kind, held, limit, holders }: Entry): string {
  if (kind !== 'read-write lock') return `${held}/${limit ?? '?'}`;
  if (holders.length === 0) return '-';
  return holders.some(({ mode }) => mode === 'write') ? 'writing' : `${held} reading`;
}
