/**
 * The keys of one lock of redlock 4 or 5, which redlock calls "resources". Both drop-ins get a `Handle` from
 * this class, with which they renew and release the lock (see `drop-in/handle.ts`). The class stores the lock
 * as one Holdfast lease for each key if it can, and otherwise as a "plain" lock, in redlock's own format.
 */
import { AcquireTimeoutError } from '../../errors.ts';
import type { Internals } from '../../holdfast-locks.ts';
import type { Lease } from '../../lease/lease.ts';
import { Lock } from '../../primitives/lock.ts';
import { LockSet } from '../../primitives/lock-set.ts';
import { tokenIn } from '../../protocol/holder-id.ts';
import { crypto } from '../../util/crypto.ts';
import type { Handle } from '../drop-in/handle.ts';
import { isTtl, LeaseHandle, lockOf, type RequestTimes } from '../drop-in/leases.ts';
import { leaseOrPlain, withoutFallback } from '../drop-in/permissions.ts';
import { LOCK_SCRIPTS, type PlainFormat, PlainHandle } from '../drop-in/plain.ts';
import type { Servers } from '../drop-in/servers.ts';

/** A lock with more keys than this is stored as a plain lock, since `all()` would warn about so many. */
const MAX_LEASES = 10_000;

/**
 * The handle behind each of the user's `Lock` objects. A program may change a lock's fields, so the handle is
 * used only while the lock still has the same keys and value.
 */
const handles = new WeakMap<object, { readonly keys: readonly string[]; readonly handle: Handle }>();

export class Resources {
  readonly keys: readonly string[];

  constructor(
    readonly servers: Servers,
    private readonly format: PlainFormat,
    names: Iterable<unknown>,
  ) {
    // The same conversion as in the clients, which send a Buffer unchanged.
    this.keys = [...names].map((name) => (Buffer.isBuffer(name) ? (name as never) : String(name ?? '')));
  }

  /** One attempt to acquire all keys, or none. */
  acquire({ ttlMs, waitMs }: RequestTimes): Promise<Handle> {
    const locks = isTtl(ttlMs) ? this.locks() : undefined;
    const plain = () => this.plain(crypto().randomBytes(16).toString('hex')).acquire(ttlMs);
    if (locks === undefined) return plain();
    const targets = locks.map(storedOf);
    const lease = () =>
      new LeaseHandle(this.servers, targets).acquire({ ttlMs, waitMs }, (times) =>
        this.request(locks, times),
      );
    // Without the permissions for leases, the drop-in falls back to a plain lock. That is unsafe for a name
    // that starts with `holdfast:`: its lease has a different key, so the two would not exclude each other.
    const escaped = targets.find(({ key, name }) => key !== name);
    return escaped ? withoutFallback(escaped, lease()) : leaseOrPlain(this.servers, { lease, plain });
  }

  /** Remembers the handle behind `lock` for `handleOf`, and returns `lock`. */
  attach<L extends object>(lock: L, handle: Handle): L {
    handles.set(lock, { keys: this.keys, handle });
    return lock;
  }

  async renew(lock: { readonly value: unknown }, ttlMs: number): Promise<Handle> {
    const handle = isTtl(ttlMs) ? this.handleOf(lock) : this.plain(String(lock.value));
    // Each call of the user has its own `Resources`.
    await handle.renew(ttlMs, this);
    return handle;
  }

  /**
   * Returns the remembered handle, or rebuilds one from the lock's value. The value of leases consists of
   * holder ids with fencing tokens, separated by spaces. Any other value belongs to a plain lock.
   */
  handleOf(lock: { readonly value: unknown }): Handle {
    const value = String(lock.value);
    const { keys, handle } = handles.get(lock) ?? {};
    const hasSameKeys = keys?.length === this.keys.length && keys.every((key, i) => key === this.keys[i]);
    if (hasSameKeys && handle?.value === value) return handle;
    const values = value.split(' ');
    const locks = values.every((one) => tokenIn(one) !== undefined) ? this.locks() : undefined;
    return locks ? new LeaseHandle(this.servers, locks.map(storedOf), values) : this.plain(value);
  }

  private plain(value: string): PlainHandle {
    return new PlainHandle(this.servers, this.format, this.keys, value);
  }

  /**
   * Returns Holdfast's locks for the keys, sorted as in `all()`, or `undefined` if the keys need plain locks.
   */
  private locks(): Lock[] | undefined {
    const { keys } = this;
    const { instance } = this.servers;
    const { acquire, renew, release } = this.format.scripts;
    // Only plain locks can run a script that the user has rewritten.
    if (acquire !== LOCK_SCRIPTS.acquire || renew !== LOCK_SCRIPTS.renew || release !== LOCK_SCRIPTS.release)
      return undefined;
    if (instance === undefined || keys.length === 0 || keys.length > MAX_LEASES) return undefined;
    if (keys.some((key) => typeof key !== 'string' || key === '')) return undefined;
    const locks = [...new Set(keys)].map((key) => lockOf(instance, key));
    return locks.sort((a, b) => (storedOf(a).key < storedOf(b).key ? -1 : 1));
  }

  /**
   * Acquires a lease on each lock. Like redlock, it holds no key while it waits for another: it queues for
   * the one that is taken, and then tries the rest.
   */
  private async request(locks: readonly Lock[], { ttlMs, waitMs }: RequestTimes): Promise<readonly Lease[]> {
    const queueFor = (lock: Lock) => Lock.acquireAs(lock, { ttlMs, waitMs, renew: false });
    if (locks.length === 1) return [await queueFor(locks[0] as Lock)];
    let taken: number;
    try {
      return await this.tryAll(locks, ttlMs);
    } catch (error) {
      taken = locks.findIndex(({ name }) => error instanceof AcquireTimeoutError && name === error.lockName);
      if (waitMs === 0 || taken < 0) throw error;
    }
    const lease = await queueFor(locks[taken] as Lock);
    try {
      return (await this.tryAll(locks.toSpliced(taken, 1), ttlMs)).toSpliced(taken, 0, lease);
    } catch (error) {
      await lease.release();
      throw error;
    }
  }

  private async tryAll(locks: readonly Lock[], ttlMs: number): Promise<readonly Lease[]> {
    const instance = this.servers.instance as Internals;
    const options = { ttlMs, waitMs: 0, renew: false };
    const all = new LockSet(
      instance.context,
      locks,
      (name) => lockOf(instance, name),
      options,
      instance.settings,
    );
    return (await all.acquire()).leases;
  }
}

const storedOf = (lock: Lock) => Lock.partOf(lock).stored;

/** The `expiration` of a lock, by `Date.now()`, with redlock's allowance for clock drift. */
export function expirationOf({ expiresAt, renewedMs }: Handle, ttlMs: number, driftFactor: number): number {
  const driftMs = Math.round(driftFactor * (renewedMs ?? ttlMs)) + 2;
  return Date.now() + Math.floor(expiresAt - performance.now()) - driftMs;
}

/** Whether it is too late to extend `lock`. If its `expiration` is only cautious, the server decides. */
export function hasExpired(lock: { readonly expiration: number }): boolean {
  return lock.expiration < Date.now() - (handles.get(lock)?.handle.untrustedMs ?? 0);
}
