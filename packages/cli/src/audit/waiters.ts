/** Counts the living waiters of a queue without `inspect`, since the user of `audit` may not run scripts. */
import type { Redis } from 'ioredis';
import type { Connection } from '../connect/client.ts';
import { onEachServer } from '../connect/session.ts';
import { waitingText } from '../inspect/entry.ts';
import { parseHelperKey, presenceOf, processKey, publicHolderOf, surveyReply } from '../internal.ts';

export interface Waiters {
  /** Without the waiters of processes that are gone. */
  readonly waiting: number;
  /** How many of those may be dead; missing if none. */
  readonly unconfirmed?: number | undefined;
}

/** The server that is being scanned, and all of them: in a Cluster, a process's keys may be on another. */
export interface Servers {
  readonly redis: Redis;
  readonly connections: readonly Connection[];
}

/** How many entries are checked: `MAX_SURVEYED` in the library's scripts. */
const MAX_SURVEYED = 5_000;

/** That user may not ask who is subscribed either, so each process is judged by its beacon alone. */
export async function waitersIn(
  { redis, connections }: Servers,
  queue: string,
  nowUs: number,
): Promise<Waiters> {
  const [length, flat] = await Promise.all([
    redis.zcard(queue),
    redis.zrange(queue, '0', String(MAX_SURVEYED - 1), 'WITHSCORES'),
  ]);
  const entries = flat.flatMap((entry, at) =>
    at % 2 === 0 ? [{ ...publicHolderOf(entry.split(' ')[0] ?? ''), ticket: flat[at + 1] }] : [],
  );
  const processes = [...Map.groupBy(entries, ({ clientId }) => clientId)].flatMap(([clientId, own]) => [
    clientId,
    'unheard',
    own.length,
    own.at(-1)?.ticket,
  ]);
  const unchecked = entries.length < MAX_SURVEYED ? 0 : Math.max(0, length - MAX_SURVEYED);
  const prefix = parseHelperKey(queue)?.prefix ?? '';
  const { gone, unconfirmed } = await presenceOf(surveyReply([unchecked, processes], nowUs), (id) =>
    read(connections, processKey(id, prefix)),
  );
  return { waiting: entries.length + unchecked - gone, unconfirmed: unconfirmed || undefined };
}

/** Rejects if no server answers, which must not count as a missing beacon. */
async function read(connections: readonly Connection[], key: string): Promise<string | undefined> {
  const texts = await onEachServer({ connections }, (client) => client.getrange(key, 0, -1), key);
  if (texts.length === 0) throw new Error(`${key} cannot be read`);
  return texts.find((text) => text !== '');
}

export function waitersText({ waiting, unconfirmed }: Waiters): string {
  return `${waitingText({ queueLength: waiting, unconfirmed })} waiting`;
}
