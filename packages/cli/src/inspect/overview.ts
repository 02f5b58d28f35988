/** Collects all locks and semaphores with their holders, for `ls` and `top`. */

import { NO_SCAN_MESSAGE } from '../connect/endpoint.ts';
import { type Server, servers, tolerate, unreachableShards } from '../connect/servers.ts';
import type { AdminSession } from '../connect/session.ts';
import { EXIT } from '../format/exit.ts';
import { Failure, toFailure, unavailable } from '../format/failure.ts';
import { redact } from '../format/redact.ts';
import { type QueuedLock, queueKeyAt } from '../internal.ts';
import { type Entry, hasMissedRenewal, INSPECT, isIdle, lookUp, placeholderEntry } from './entry.ts';
import { listWithParkedIn, readParkedJobs } from './parked.ts';
import { type Bounds, type Found, kindOf, type Scan, scanLocks } from './scan.ts';

export interface Overview extends Omit<Scan, 'found'> {
  readonly entries: readonly Entry[];
  /** The entries that have waiters, as the search for deadlocks takes them. */
  readonly queued?: readonly QueuedLock[];
  /** The BullMQ queues that may have parked jobs for the names that were searched for. */
  readonly parkedIn?: readonly string[] | undefined;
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
  const all = servers(connections);
  const unreachable = quorum ? [] : unreachableShards(connections);
  const results = await Promise.allSettled(all.map(scan));
  const scans = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  for (const [i, { display }] of all.entries()) {
    const result = results[i];
    if (result?.status !== 'rejected') continue;
    if (quorum) {
      // A majority has every lock, so the rest may be down.
      if (scans.length <= all.length / 2) throw result.reason;
    } else {
      tolerate(result.reason, connections);
      unreachable.push(display);
    }
  }
  const found = new Map(scans.flatMap((part) => part.found.map((one) => [one.name, one])));
  return {
    found: [...found.values()].sort((a, b) => (a.name < b.name ? -1 : 1)),
    looked: scans.reduce((sum, { looked }) => sum + looked, 0),
    cut: scans.find(({ cut }) => cut !== undefined)?.cut,
    denied: scans.reduce((sum, { denied }) => sum + denied, 0),
    prefixes: [...new Set(scans.flatMap(({ prefixes = [] }) => prefixes))].sort(),
    parkingRecords: scans.flatMap(({ parkingRecords = [] }) => parkingRecords),
    unreachable: unreachable.length > 0 ? unreachable : undefined,
  };
}

/**
 * An empty list must not look like an all-clear if the locks may be among the keys that the user cannot read.
 */
export function requireAccess(scan: Scan): Scan {
  if (scan.found.length > 0 || scan.denied === 0 || scan.unreachable) return scan;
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
  const seen = await inspectAll(session, await findAll(session, pattern, bounds), deadline);
  // A narrower pattern has not matched the parking records. They get a scan too, unless the first was cut short.
  const scanned = pattern === '*' || seen.cut !== undefined ? seen : undefined;
  return listWithParkedIn(seen, await readParkedJobs(session, seen.entries, scanned), pattern);
}

/** The entries are sorted by `urgency`, and then by name. `--json` prints them in this order. */
export async function inspectAll(session: AdminSession, scanned: Scan, deadline: number): Promise<Overview> {
  const { found, ...scan } = requireAccess(scanned);
  const until = Math.max(deadline, performance.now() + MIN_INSPECTION_MS);
  // A lock's key exists only while it is held, whereas a semaphore may be idle.
  const priority = ({ queued, kind }: Found) => (queued ? 2 : Number(kind !== 'semaphore'));
  const pending = found.toSorted((a, b) => priority(b) - priority(a)).values();
  const read = new Map<Found, Entry>();
  const failures: Failure[] = [];
  const queued: QueuedLock[] = [];
  const work = async (): Promise<void> => {
    for (const one of pending) {
      read.set(one, await inspectEntry(session, one, { failures, queued }));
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
    queued,
  };
}

/** A list in which nothing could be read is a failure. Throws after the list has been printed. */
export function requireReadable({ entries, failures = [], unread = 0 }: Overview): void {
  const failure = failures.find(({ exitCode }) => exitCode !== EXIT.wrongType);
  if (failure !== undefined && failures.length + unread === entries.length) throw failure;
}

/** The order of the tables: overloaded locks, then the longest queue, then by `urgency`. */
export function longestQueueFirst(a: Entry, b: Entry): number {
  return (
    Number(!a.overloaded) - Number(!b.overloaded) ||
    (b.queueLength ?? 0) - (a.queueLength ?? 0) ||
    urgency(b) - urgency(a)
  );
}

/** Highest for an overload; then waiters, a missed renewal, an operator's limit, held, reserved and idle. */
function urgency(entry: Entry): number {
  if (entry.overloaded) return 6;
  if (entry.queueLength) return 5;
  if (hasMissedRenewal(entry)) return 4;
  if (entry.operatorLimit) return 3;
  if (entry.holders.length > 0) return 2;
  return isIdle(entry) ? 0 : 1;
}

/** Also adds to `failures` or `queued`, if the entry belongs there. */
async function inspectEntry(
  session: AdminSession,
  { name, key, kind }: Found,
  { failures, queued }: { failures: Failure[]; queued: QueuedLock[] },
): Promise<Entry> {
  if (kind === 'slots' && !session.quorum)
    return placeholderEntry(name, kind, 'stored on a quorum; inspect it with --quorum');
  try {
    const { state, used } = await lookUp(session, name, INSPECT[kindOf({ kind })]);
    if (state.queueLength)
      queued.push({
        name,
        key,
        queues: used.map((location) => queueKeyAt(location, state.kind, '')),
        waiting: state.queueLength,
        limit: state.limit,
        leases: state.holders.map(({ holder, heldForMs = 0, renewal }) => ({
          ...holder,
          heldForMs,
          renewal,
        })),
      });
    return state;
  } catch (error) {
    // The key changed type after the scan, the server failed, or the user lacks a permission.
    const failure = toFailure(error);
    failures.push(failure);
    return placeholderEntry(name, kind, redact(failure.message));
  }
}
