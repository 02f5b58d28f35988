/** Reads whole queues and all leases of a lock, of which `inspect` and a snapshot have only the first. */
import { type Presence, presenceOf } from '../inspect/presence.ts';
import { members } from '../lua/admin/generated.ts';
import { publicCaller, publicHolder } from '../protocol/holder-id.ts';
import { processKey } from '../protocol/keys.ts';
import { type Renewal, renewalFields } from '../protocol/terms.ts';
import { rows, surveyReply } from '../store/redis/replies.ts';
import type { QueueSurvey } from '../store/stored.ts';
import { inBatches, type Sender } from './sender.ts';

interface Members {
  /** The server's clock, in µs since the epoch. */
  readonly nowUs: number;
  /** Three fields for each member: see the header of `lua/admin/members.lua`. */
  readonly rows: readonly (readonly string[])[];
  readonly survey: QueueSurvey;
}

/** A lease as it was when it was read. Its fields are those of `inspect`. */
export interface ListedLease {
  readonly clientId: string;
  readonly fencingToken: number;
  readonly heldForMs: number;
  readonly remainingMs: number;
  readonly ttlMs: number | undefined;
  readonly renewal: Renewal;
}

/** What a list knows of a lock's participants. */
interface ListedLock {
  readonly name: string;
  readonly key: string;
  readonly leases: readonly Pick<ListedLease, 'clientId'>[];
  readonly queues: readonly string[];
}

/** The client ids of a lock's holders and waiters, oldest first, and each only once. */
export interface Participants {
  readonly name: string;
  readonly key: string;
  readonly holders: readonly string[];
  readonly waiters: readonly string[];
}

/** How many members one script reads, which bounds the time for which it blocks the server. */
const PAGE_SIZE = 1_000;

/** Reads at least the first `count` living members of a sorted set. It may change between two pages. */
export async function readMembers(
  sender: Sender,
  { key, kind, count = Infinity }: { key: string; kind: 'queue' | 'leases'; count?: number },
): Promise<Members> {
  const found: string[][] = [];
  let survey: QueueSurvey = { doubtful: [], unchecked: 0 };
  for (let skip = 0; ; skip += PAGE_SIZE) {
    const tail = [kind, String(skip), String(PAGE_SIZE)];
    const reply = await sender.send({ name: 'EVAL', head: [members, '1'], keys: [key], tail });
    const [nowUs, read, page, surveyed] = reply as unknown[];
    if (surveyed) survey = surveyReply(surveyed, Number(nowUs));
    found.push(...rows(page, 3));
    const doubtful = survey.doubtful.reduce((sum, { entries }) => sum + entries, 0);
    if (Number(read) < PAGE_SIZE || found.length - doubtful >= count)
      return { nowUs: Number(nowUs), rows: found, survey };
  }
}

/** Judges the waiters of the queue with this key. Their processes have the prefix that it begins with. */
export function presenceIn(sender: Sender, queue: string, survey: QueueSurvey): Promise<Presence> {
  const prefix = queue.slice(0, queue.indexOf('holdfast:{'));
  return presenceOf(survey, async (id) => {
    const reply = await sender.send({ name: 'GET', keys: [processKey(id, prefix)] });
    return reply?.toString();
  });
}

/** Reads at least the first `count` waiters of a queue, without those that are gone. */
export async function readWaiters(sender: Sender, key: string, count = Infinity) {
  const { nowUs, rows, survey } = await readMembers(sender, { key, kind: 'queue', count });
  const { sift } = await presenceIn(sender, key, survey);
  const waiters = rows.map(([caller = '', wants = '', ticket = '']) => ({
    ...publicCaller(caller),
    wants,
    ticket,
  }));
  return { nowUs, waiters: sift(waiters) };
}

/** Parses the rows of `lua/parts/list-leases.lua`, and puts the oldest lease first. */
export function parseLeases(listed: Members['rows'], nowUs: number): ListedLease[] {
  const leases = listed.map(([holder = '', token, endsUs]) => {
    const { clientId, terms } = publicHolder(holder);
    const fencingToken = Number(token);
    // The fencing token is the time of the grant in µs.
    const times = { heldForMs: (nowUs - fencingToken) / 1000, remainingMs: (Number(endsUs) - nowUs) / 1000 };
    return { clientId, fencingToken, ...times, ...renewalFields({ terms, ...times }) };
  });
  return leases.sort((a, b) => a.fencingToken - b.fencingToken);
}

/** The leases of a semaphore or read-write lock, oldest first. */
export async function readLeases(sender: Sender, key: string): Promise<ListedLease[]> {
  const { nowUs, rows } = await readMembers(sender, { key, kind: 'leases' });
  // A lease that is renewed between two pages is on both. The later one counts.
  return parseLeases([...new Map(rows.map((row) => [row[1], row])).values()], nowUs);
}

/** Takes a script for each queue. */
export async function readParticipants(
  sender: Sender,
  locks: readonly ListedLock[],
): Promise<Participants[]> {
  const waitersIn = new Map<string, readonly { readonly clientId: string }[]>();
  const read = async (key: string) => waitersIn.set(key, (await readWaiters(sender, key)).waiters);
  const keys = locks.flatMap(({ queues }) => queues);
  await inBatches(sender, keys, async (batch) => void (await Promise.all(batch.map(read))));
  const idsOf = (all: ListedLock['leases']) => [...new Set(all.map(({ clientId }) => clientId))];
  return locks.map(({ name, key, leases, queues }) => ({
    name,
    key,
    holders: idsOf(leases),
    waiters: idsOf(queues.flatMap((queue) => waitersIn.get(queue) ?? [])),
  }));
}

/** The argument with which a `ProcessCache` names all these holders and waiters. */
export function keysByProcess(locks: readonly Participants[]): Map<string, string> {
  return new Map(
    locks.flatMap(({ key, holders, waiters }) => [...holders, ...waiters].map((id) => [id, key])),
  );
}
