/**
 * One interface for everything that a caller can acquire: the locks, semaphores and read-write locks of
 * Holdfast, and the broken locks in `controls/`.
 */
import type { Holdfast } from 'holdfast';
import type { Random } from '../random.ts';
import { type OnReturn, onReturn } from './on-return.ts';
import type { Subject } from './settings.ts';

export interface Hold {
  readonly fencingToken: number;
  /** The tokens for the resource: one for a lock, or one for each slot of a semaphore. */
  readonly slots: readonly (readonly [slot: number, token: number])[];
  readonly signal: AbortSignal;
  /** Missing for a control. */
  readonly onReturn?: OnReturn;
  remainingMs(): number;
  /** Resolves with `released`, `expired` or `lost`. */
  release(): Promise<string>;
}

export interface AcquireRequest {
  readonly permits: number;
  /** Replaces the limit of a semaphore. */
  readonly limit?: number | undefined;
  /** `undefined` = do not wait. */
  readonly waitMs: number | undefined;
  readonly signal: AbortSignal | undefined;
}

export interface Lockable {
  /** Resolves with `undefined` if the lock is taken. */
  acquire(name: string, acquire: AcquireRequest): Promise<Hold | undefined>;
}

export interface Settings {
  readonly ttlMs: number;
}

export function libraryLock(holdfast: Holdfast, settings: Settings): Lockable {
  return {
    async acquire(name, { waitMs, signal }) {
      const lock = holdfast.lock(name, settings);
      const lease = await (waitMs === undefined
        ? lock.tryAcquire()
        : lock.acquire({ waitMs, ...(signal && { signal }) }));
      return lease && holdOf(lease, [[0, lease.fencingToken]]);
    },
  };
}

/** A process that is stopped for longer than the ttl while it awaits the reply is told to try again. */
function adopt(holdfast: Holdfast, text: string): ReturnType<Holdfast['adopt']> {
  return holdfast.adopt(text).catch((error: Error) => {
    if (!error.message.includes('the reply took longer than ttlMs')) throw error;
    return adopt(holdfast, text);
  });
}

/** Adopts each lease twice at once, as after a duplicate delivery by a job queue. Only one may succeed. */
export function libraryAdopted(holdfast: Holdfast, { ttlMs }: Settings): Lockable {
  return {
    async acquire(name, { waitMs = 0 }) {
      const text = (await holdfast.lock(name, { ttlMs }).acquire({ waitMs })).detach({ ttlMs });
      const results = await Promise.allSettled([adopt(holdfast, text), adopt(holdfast, text)]);
      const [lease, second] = results.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
      if (second !== undefined) throw new Error('the lease was adopted twice');
      if (lease === undefined) throw (results[0] as PromiseRejectedResult).reason;
      return holdOf(lease, [[0, lease.fencingToken]]);
    },
  };
}

export function librarySemaphore(
  holdfast: Holdfast,
  settings: Settings,
  { limit, slots, mixed }: Extract<Subject, { kind: 'semaphore' }>,
  random: Random,
): Lockable {
  return {
    async acquire(name, { permits, limit: own = limit, waitMs, signal }) {
      const options = mixed ? { slots: random.below(2) === 0, renew: random.below(8) > 0 } : { slots };
      const semaphore = holdfast.semaphore(name, { ...settings, limit: own, ...options });
      const lease = await (waitMs === undefined
        ? semaphore.tryAcquire({ permits })
        : semaphore.acquire({ permits, waitMs, ...(signal && { signal }) }));
      if (lease === undefined) return undefined;
      const tokens = lease.slots.map(({ slot, fencingToken }) => [slot, fencingToken] as const);
      // C1 finds a slot that was given out twice.
      if (
        tokens.length !== (options.slots ? permits : 0) ||
        tokens.some(([slot]) => slot < 0 || slot >= limit)
      )
        throw new Error(`invalid slots for ${permits} permits: ${JSON.stringify(lease.slots)}`);
      return holdOf(lease, tokens);
    },
  };
}

/** A read-write lock. For the checks, a writer has all permits. Only writers write to the resource. */
export function libraryReadWrite(
  holdfast: Holdfast,
  { ttlMs, limit }: Settings & { readonly limit: number },
): Lockable {
  return {
    async acquire(name, { permits, waitMs, signal }) {
      const lock = holdfast.readWrite(name, { ttlMs });
      const writes = permits === limit;
      const side = writes ? lock.write : lock.read;
      const lease = await (waitMs === undefined
        ? side.tryAcquire()
        : side.acquire({ waitMs, ...(signal && { signal }) }));
      return lease && holdOf(lease, writes ? [[0, lease.fencingToken]] : []);
    },
  };
}

type Lease = Omit<Hold, 'slots'>;

export function holdOf(lease: Lease, slots: Hold['slots']): Hold {
  return {
    onReturn: onReturn(lease),
    fencingToken: lease.fencingToken,
    slots,
    signal: lease.signal,
    remainingMs: () => lease.remainingMs(),
    release: () => lease.release(),
  };
}
