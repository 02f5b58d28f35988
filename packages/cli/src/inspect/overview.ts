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
import { type AdminSession, type Server, servers } from '../connect/session.ts';
import { EXIT } from '../format/exit.ts';
import { Failure, toFailure, unavailable } from '../format/failure.ts';
import { redact } from '../format/redact.ts';
import type { Inspected, Kind } from '../internal.ts';
import { missedRenewalMs } from './renewal.ts';
import { type Bounds, type Found, type Scan, scanLocks, type Truncation } from './scan.ts';

export interface Entry {
  readonly name: string;
  readonly kind: Kind;
  readonly limit: number | undefined;
  /** `null` = unknown; see `note`. */
  readonly held: number | null;
  readonly holders: readonly Holder[];
  /** `null` = unknown. */
  readonly queueLength: number | null;
  /** The first 100 waiters. */
  readonly queue: readonly Waiter[];
  /** What the holders are waiting for, transitively. */
  readonly waits: readonly WaitLink[];
  readonly fencingToken: number | undefined;
  /** Time until the first lock or permit that `minHoldMs` or a cooldown keeps reserved becomes free. */
  readonly freeAgainInMs?: number | undefined;
  /** Released leases that `minHoldMs` or a cooldown keeps reserved. */
  readonly cooling: readonly Reservation[];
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
  /**
   * The TTL that each renewal sets; `undefined` if the lease is not renewed, or its process does not publish
   * it.
   */
  readonly ttlMs?: number | undefined;
  /** Time since the last renewal, if the next one is overdue. */
  readonly missedRenewalMs?: number | undefined;
}

interface Reservation {
  /** The token of the last holder. */
  readonly fencingToken: number | undefined;
  readonly freeAgainInMs: number;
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
  /** How many keys the user may not read. */
  readonly denied: number;
  /** The prefixes that the scan came across. */
  readonly prefixes?: readonly string[];
  /** How many entries the time limit left unread. */
  readonly unread?: number;
  /** One for each entry whose inspection failed. */
  readonly failures?: readonly Failure[];
}

/** How many locks are inspected at the same time. */
const CONCURRENCY = 500;
/** The time for inspecting the locks if the scan has used up the limit. */
const MIN_INSPECTION_MS = 1_000;

export function findAll(session: AdminSession, pattern: string, bounds: Bounds): Promise<Scan> {
  return scanServers(session, ({ redis }) => scanLocks(redis, session.prefix, pattern, bounds));
}

/** Scans all servers at the same time, and combines the results. */
export async function scanServers(
  session: AdminSession,
  scan: (server: Server) => Promise<Scan>,
): Promise<Scan> {
  if (session.proxied) throw unavailable(NO_SCAN_MESSAGE);
  const { connections, quorum } = session;
  const results = await Promise.allSettled(servers(connections).map(scan));
  const scans = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  const failure = results.find((result) => result.status === 'rejected');
  // A minority of a quorum may be down.
  if (failure !== undefined && !(quorum && scans.length > results.length / 2)) throw failure.reason;
  const found = new Map(scans.flatMap((part) => part.found.map((one) => [one.name, one])));
  return {
    found: [...found.values()].sort((a, b) => (a.name < b.name ? -1 : 1)),
    looked: scans.reduce((sum, { looked }) => sum + looked, 0),
    cut: scans.find(({ cut }) => cut !== undefined)?.cut,
    denied: scans.reduce((sum, { denied }) => sum + denied, 0),
    prefixes: [...new Set(scans.flatMap(({ prefixes = [] }) => prefixes))].sort(),
  };
}

/**
 * An empty list must not look like an all-clear if the locks may be among the keys that the user cannot read.
 */
export function requireAccess(scan: Scan): Scan {
  if (scan.found.length > 0 || scan.denied === 0) return scan;
  const advice = 'pass a --prefix whose keys this user may read';
  throw new Failure(
    `permission denied: ${deniedText(scan.denied)}, and there is no lock among the others; ${advice}`,
    EXIT.noPermission,
  );
}

export function deniedText(denied: number): string {
  return `the ACL rule hides ${denied} ${denied === 1 ? 'key' : 'keys'}`;
}

export async function overview(session: AdminSession, pattern: string, bounds: Bounds): Promise<Overview> {
  const deadline = performance.now() + bounds.withinMs;
  return await inspectAll(session, await findAll(session, pattern, bounds), deadline);
}

/** The entries are sorted by `urgency`, and then by name. */
export async function inspectAll(session: AdminSession, scanned: Scan, deadline: number): Promise<Overview> {
  const { found, ...scan } = requireAccess(scanned);
  const until = Math.max(deadline, performance.now() + MIN_INSPECTION_MS);
  // A lock's key exists only while it is held, whereas a semaphore may be idle.
  const priority = ({ queued, kind }: Found) => (queued ? 2 : Number(kind !== 'semaphore'));
  const pending = found.toSorted((a, b) => priority(b) - priority(a)).values();
  const read = new Map<Found, Entry>();
  const failures: Failure[] = [];
  const work = async (): Promise<void> => {
    for (const one of pending) {
      read.set(one, await inspectEntry(session, one, failures));
      if (performance.now() >= until) return;
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, work));
  const unread = found.length - read.size;
  const entries = found.map(
    (one) => read.get(one) ?? placeholderEntry(one.name, one.kind, 'not read within the time limit'),
  );
  const listed = entries.filter((entry) => entry.kind === 'semaphore' || !isIdle(entry));
  return {
    entries: listed.sort((a, b) => urgency(b) - urgency(a)),
    ...scan,
    cut: scan.cut ?? (unread > 0 ? 'time' : undefined),
    unread,
    failures,
  };
}

/** A list in which nothing could be read is a failure. Throws after the list has been printed. */
export function requireReadable({ entries, failures = [], unread = 0 }: Overview): void {
  const failure = failures.find(({ exitCode }) => exitCode !== EXIT.wrongType);
  if (failure !== undefined && failures.length + unread === entries.length) throw failure;
}

export function isIdle({ held, queueLength }: Entry): boolean {
  return held === 0 && !queueLength;
}

/** The longest hold comes first, because it is the one that may be stuck. */
export function oldestFirst(holders: readonly Holder[]): Holder[] {
  return holders.toSorted((a, b) => (b.heldForMs ?? 0) - (a.heldForMs ?? 0));
}

/** The holder that stands for all in a row or a wait chain. */
export function oldestHolder({ holders }: Entry): Holder | undefined {
  return holders.reduce<Holder | undefined>(
    (oldest, one) => ((one.heldForMs ?? 0) > (oldest?.heldForMs ?? -1) ? one : oldest),
    undefined,
  );
}

/** Highest for a lock with waiters; then held, cooling down or unknown, and idle. */
function urgency(entry: Entry): number {
  if (entry.queueLength) return 3;
  if (entry.holders.length > 0) return 2;
  return isIdle(entry) ? 0 : 1;
}

async function inspectEntry(
  { locks, quorum }: AdminSession,
  { name, kind }: Found,
  failures: Failure[],
): Promise<Entry> {
  if (kind === 'slots' && !quorum)
    return placeholderEntry(name, kind, 'stored on a quorum; inspect it with --quorum');
  try {
    return (await locks.inspect(name, INSPECT[kind === 'slots' ? 'semaphore' : kind])).state;
  } catch (error) {
    // The key changed type after the scan, the server failed, or the user lacks a permission.
    const failure = toFailure(error);
    failures.push(failure);
    return placeholderEntry(name, kind, redact(failure.message));
  }
}

/** The inspection call for each kind. */
export const INSPECT: Record<Kind, (holdfast: Holdfast, name: string) => Promise<Entry>> = {
  lock: async (holdfast, name) => lockEntry(await holdfast.inspect(name)),
  semaphore: async (holdfast, name) => semaphoreEntry(await holdfast.semaphore(name).inspect()),
  'read-write lock': async (holdfast, name) => readWriteEntry(await holdfast.readWrite(name).inspect()),
};

export type InspectedEntry = Inspected<Entry, Holdfast>;

export function lookUp({ locks }: AdminSession, name: string): Promise<InspectedEntry> {
  return locks.inspect(name, inspectAnyKind);
}

/** Inspects a name of unknown kind. The WrongTypeError from inspecting it as a lock reveals the kind. */
async function inspectAnyKind(holdfast: Holdfast, name: string): Promise<Entry> {
  try {
    return await INSPECT.lock(holdfast, name);
  } catch (error) {
    const { found } = error as { found?: unknown };
    if (found !== 'semaphore' && found !== 'read-write lock') throw error;
    return await INSPECT[found](holdfast, name);
  }
}

function placeholderEntry(name: string, kind: Found['kind'], note: string): Entry {
  const nothing = {
    limit: undefined,
    held: null,
    holders: [],
    cooling: [],
    queueLength: null,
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
    cooling: freeAgainInMs === undefined ? [] : [{ fencingToken, freeAgainInMs }],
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
    cooling,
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
    cooling,
    note: undefined,
  };
}

/**
 * The HELD column: `1/1` for a lock, `2/5` for a semaphore, `3 reading` or `writing` for a read-write lock.
 */
export function heldText({ kind, held, limit, holders }: Entry): string {
  if (held === null) return '?';
  if (kind !== 'read-write lock') return `${held}/${limit ?? '?'}`;
  if (holders.length === 0) return '-';
  return holders.some(({ mode }) => mode === 'write') ? 'writing' : `${held} reading`;
}
