/** Finds out which BullMQ queues may have parked jobs, and says so. A record that cannot be read is skipped. */
import { servers } from '../connect/servers.ts';
import { type AdminSession, onEachServer } from '../connect/session.ts';
import { printable } from '../format/printable.ts';
import { escapeGlob, namespacesOf, ParkedJobs, parkedTexts, parkingRecordKey } from '../internal.ts';
import type { Entry } from './entry.ts';
import { readText } from './hold-times.ts';
import { type Scan, scanKeys } from './scan.ts';

/** Follows the number of waiters in a row. */
export const PARKED_MARK = 'PARKED?';

/** Bounds the scan, since the keyspace may be huge. */
const BOUNDS = { maxKeys: 1_000, withinMs: 1_000 };
const MAX_PROCESSES = 100;

type Records = Pick<Scan, 'parkingRecords' | 'cut'>;

/**
 * @param entries the records of their holders and waiters are read too if the scan is incomplete
 * @param scanned what an earlier scan has found, which spares another
 */
export async function readParkedJobs(
  session: AdminSession,
  entries: readonly Entry[],
  scanned?: Records,
): Promise<ParkedJobs> {
  const { prefix } = session;
  const { parkingRecords = [], cut } = scanned ?? (await scanRecords(session));
  const keys = new Set([
    ...parkingRecords.slice(0, BOUNDS.maxKeys),
    ...(cut ? likelyKeys(entries, prefix) : []),
  ]);
  const reads = [...keys].map(async (key) => {
    const texts = await onEachServer(session, (client) => readText(client, key), key);
    return [key, texts.find((text) => text !== undefined)] as const;
  });
  return new ParkedJobs(new Map(await Promise.all(reads)), prefix);
}

/** A scan that is impossible counts as cut short. */
async function scanRecords({ connections, prefix, proxied }: AdminSession): Promise<Records> {
  const parkingRecords: string[] = [];
  const options = { pattern: parkingRecordKey('*', `${escapeGlob(prefix)}*`), ...BOUNDS };
  const scans = await Promise.allSettled(
    (proxied ? [] : servers(connections)).map(({ redis }) =>
      scanKeys(redis, options, async (keys) => void parkingRecords.push(...keys)),
    ),
  );
  const isCut = proxied || scans.some((scan) => scan.status === 'rejected' || scan.value.cut !== undefined);
  return { parkingRecords, cut: isCut ? 'keys' : undefined };
}

function likelyKeys(entries: readonly Entry[], prefix: string): string[] {
  const processes = new Map<string, string>();
  for (const { name, holders, queue } of entries)
    for (const { clientId } of [...queue.map(({ waiter }) => waiter), ...holders.map(({ holder }) => holder)])
      if (processes.size < MAX_PROCESSES) processes.set(clientId, prefix + name);
  return [...processes].flatMap(([clientId, key]) =>
    namespacesOf(key)
      .usual.filter((namespace) => namespace.startsWith(prefix))
      .map((namespace) => parkingRecordKey(clientId, namespace)),
  );
}

export function withParkedIn(entry: Entry, parked: ParkedJobs): Entry {
  return { ...entry, parkedIn: parked.queuesOf(entry.name) };
}

/** Adds `parkedIn` to a list and its entries. That of the list also covers the names that are idle. */
export function listWithParkedIn<List extends { readonly entries: readonly Entry[] }>(
  list: List,
  parked: ParkedJobs,
  pattern: string,
): List & { readonly parkedIn: readonly string[] | undefined } {
  const [start = '', ...rest] = pattern.split(/[*?[\\]/);
  const parkedIn = rest.length === 0 ? parked.queuesOf(pattern) : parked.queuesUnder(start);
  return { ...list, entries: list.entries.map((entry) => withParkedIn(entry, parked)), parkedIn };
}

export function parkedLines(queues: readonly string[] | undefined, about: 'name' | 'list'): string[] {
  return queues === undefined ? [] : parkedTexts(queues, about).map(printable);
}

/** For a command that only mentions the waiters of a name. */
export async function parkedNote(session: AdminSession, entry: Entry): Promise<string | undefined> {
  const queues = (await readParkedJobs(session, [entry])).queuesOf(entry.name);
  return queues && parkedTexts(queues, 'name').join(' ');
}
