/** Finds paused semaphores that have waiters without `inspect`, since the user of `audit` may not run scripts. */
import type { Redis } from 'ioredis';
import { bold, dim, warn } from '../format/color.ts';
import { formatDuration } from '../format/duration.ts';
import { visible } from '../format/printable.ts';
import { pipelined } from '../inspect/scan.ts';
import { parseHelperKey } from '../internal.ts';
import { type Servers, type Waiters, waitersIn, waitersText } from './waiters.ts';

export interface Pause extends Waiters {
  readonly key: string;
  readonly pausedForMs: number;
}

const DENIED = Symbol('denied');
/** Only the tokens of running leases, and a few more members, have a lower score than a limit of 0. */
const LOWEST_MEMBERS = 2_000;

/** Checks the semaphores' queues among these keys. */
export async function pausesAmong(servers: Servers, keys: readonly string[]): Promise<Pause[]> {
  const { redis } = servers;
  const queues = keys.flatMap((queue) => {
    const helper = parseHelperKey(queue);
    return helper?.isQueue && queue.includes('}:waiters:') ? [{ queue, key: helper.mainKey }] : [];
  });
  const lengths = await pipelined(redis, queues, ({ queue }) => ['ZCARD', queue], DENIED);
  const found = queues.map(async ({ queue, key }, i) => {
    const length = lengths[i];
    const sinceUs = typeof length === 'number' && length > 0 ? await pausedSinceUs(redis, key) : undefined;
    if (sinceUs === undefined) return [];
    const [seconds, micros] = await redis.time();
    const nowUs = Number(seconds) * 1e6 + Number(micros);
    const waiters = await waitersIn(servers, queue, nowUs);
    return waiters.waiting > 0 ? [{ key, pausedForMs: (nowUs - sinceUs) / 1_000, ...waiters }] : [];
  });
  return (await Promise.all(found)).flat();
}

/** The formats are in the library's `lua/parts/semaphore/leave.lua` and `quorum-semaphore/slots.lua`. */
async function pausedSinceUs(redis: Redis, key: string): Promise<number | undefined> {
  const range = ['ZRANGE', key, '0', String(LOWEST_MEMBERS), 'WITHSCORES'];
  const [members] = await pipelined(redis, [key], () => range, DENIED);
  if (Array.isArray(members)) {
    const scoreOf = (name: string) =>
      members.includes(name) ? Number(members[members.indexOf(name) + 1]) : undefined;
    return scoreOf('#limit') === 0 ? -(scoreOf('#set') ?? 0) || undefined : undefined;
  }
  // On a node of a quorum, the key is a hash, which a restricted user may be unable to read.
  const [limit, setAtUs] = await Promise.all(
    ['limit', 'set'].map((field) => redis.hget(key, field).catch(() => null)),
  );
  return limit?.startsWith('0 ') ? Number(setAtUs) || undefined : undefined;
}

export function pauseBlock({ key, pausedForMs, ...waiters }: Pause): string[] {
  const facts = `(for ${formatDuration(pausedForMs)}, ${waitersText(waiters)})`;
  return [
    `${warn('PAUSED')}  ${bold(visible(key))}  ${dim(facts)}`,
    '  why: an operator has set its limit to 0, so no caller gets a permit',
    '  fix: if the pause is no longer needed, end it with "holdfast limit" and --remove',
    '',
  ];
}
