/**
 * Finds the Holdfast locks that have waiters, and the oldest lease of each. It cannot use `inspect`, because
 * the read-only user that `doctor` prints for `audit` may not run scripts.
 */
import type { Redis } from 'ioredis';
import { pipelined } from '../inspect/scan.ts';
import {
  helperKeysAt,
  type Location,
  locationsIn,
  namespacesOf,
  publicHolderOf,
  valueParts,
} from '../internal.ts';
import type { Observed } from './observe.ts';

interface Lease {
  readonly clientId: string;
  readonly fencingToken: number;
}

export interface Contended extends Lease {
  readonly key: string;
  /** How the waiters' application names the key. */
  readonly location: Location;
  readonly waiting: number;
  readonly heldForMs: number;
}

const DENIED = Symbol('denied');
const PAGE = 1_000;

/** @param minHeldMs younger leases are left out */
export async function contended(
  redis: Redis,
  locks: readonly Observed[],
  minHeldMs: number,
): Promise<Contended[]> {
  if (locks.length === 0) return [];
  const [seconds, micros] = await redis.time();
  const nowUs = Number(seconds) * 1e6 + Number(micros);
  // The fencing token is the time of the grant in µs.
  const heldForMs = ({ fencingToken }: Lease) => (nowUs - fencingToken) / 1_000;
  const isOld = (lease: Lease | undefined): lease is Lease =>
    lease !== undefined && lease.clientId !== '' && heldForMs(lease) >= minHeldMs;
  // The highest score of a sorted set is the end of its last lease.
  const held = locks.filter(({ value, scores }) =>
    value === undefined ? (scores?.at(-1)?.score ?? 0) > nowUs : isOld(leaseIn(value)),
  );
  const found = (await withWaiters(redis, held)).map(async ({ lock: { key, value }, ...queue }) => {
    const lease = value === undefined ? await oldestLease(redis, key, nowUs) : leaseIn(value);
    return isOld(lease) ? [{ key, ...queue, ...lease, heldForMs: heldForMs(lease) }] : [];
  });
  return (await Promise.all(found)).flat();
}

function leaseIn(value: string): Lease {
  const [holderId, token] = valueParts(value);
  return { clientId: publicHolderOf(holderId).clientId, fencingToken: Number(token) };
}

/** Asks for the queue under each prefix that the key may have, since `--prefix` may hide it from the scan. */
async function withWaiters(redis: Redis, locks: readonly Observed[]) {
  const queues = locks.flatMap((lock) =>
    namespacesOf(lock.key)
      .usual.flatMap((namespace) => locationsIn(namespace, lock.key, ''))
      .flatMap((location) => {
        const [, ofLock = '', ...ofSortedSet] = helperKeysAt(location, '');
        return (lock.type === 'string' ? [ofLock] : ofSortedSet).map((key) => ({ lock, location, key }));
      }),
  );
  const lengths = await pipelined(redis, queues, ({ key }) => ['ZCARD', key], DENIED);
  return queues.flatMap(({ lock, location }, i) => {
    const waiting = lengths[i];
    return typeof waiting === 'number' && waiting > 0 ? [{ lock, location, waiting }] : [];
  });
}

/** The members are described in the library's `lua/parts/leave.lua` and `read-write-state.lua`. */
async function oldestLease(redis: Redis, key: string, nowUs: number): Promise<Lease | undefined> {
  const scores = new Map<string, number>();
  for (let from = 0, more = true; more; from += PAGE) {
    const range = ['ZRANGE', key, String(from), String(from + PAGE - 1), 'WITHSCORES'];
    const [page = []] = (await pipelined(redis, [key], () => range)) as (string[] | undefined)[];
    for (let i = 0; i < page.length; i += 2) scores.set(page[i] ?? '', Number(page[i + 1]));
    more = page.length === 2 * PAGE;
  }
  const leases = [...scores].flatMap(([member, endsUs]) => {
    // A leading 0 after the space marks a cooldown, and so does an empty client ID.
    const [, holderId = ''] = /^(hf1-\S+) [^0]/.exec(member) ?? [];
    const { clientId } = publicHolderOf(holderId);
    const score = scores.get(`=${holderId}`);
    return score === undefined || clientId === '' || endsUs <= nowUs
      ? []
      : [{ clientId, fencingToken: -score }];
  });
  return leases.sort((a, b) => a.fencingToken - b.fencingToken)[0];
}
