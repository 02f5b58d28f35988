/** The mutexes. They are locks of Holdfast at the keys that redis-semaphore uses, so mutexes of both libraries exclude each other. */
import type { Lease } from '../../lease/lease.ts';
import { Lock as HoldfastLock } from '../../primitives/lock.ts';
import { checkKey, holdfastOf } from './instances.ts';
import { Lock, type LockOptions, type Rules } from './lock.ts';

/** A mutex that is held at a majority of independent servers. */
export class RedlockMutex extends Lock {
  protected readonly kind: string = 'redlock-mutex';
  readonly #lock: HoldfastLock;

  /** @throws TypeError for a bad client or key */
  constructor(clients: readonly object[], key: string, options?: LockOptions) {
    super(`mutex:${checkKey(key)}`, options);
    this.#lock = holdfastOf(clients).lock(`mutex:${key}`);
  }

  protected take(
    { ttlMs, renew, renewEveryMs }: Rules,
    waitMs: number,
    signal?: AbortSignal,
  ): Promise<Lease> {
    const { identifier } = this;
    const options = { ttlMs, renew, renewEveryMs, waitMs, signal, identifier };
    return HoldfastLock.acquireAs(this.#lock, options);
  }

  protected takeOver(rules: Rules): Promise<Lease | undefined> {
    return HoldfastLock.takeOver(this.#lock, this.identifier, rules);
  }
}

export class Mutex extends RedlockMutex {
  protected override readonly kind = 'mutex';
  protected override readonly isRedlock = false;

  /** @throws TypeError for a bad client or key */
  constructor(client: object, key: string, options?: LockOptions) {
    super([client], key, options);
  }
}
