/** The semaphores, with redis-semaphore's class hierarchy. */
import { type Backend, semaphoreBackend } from './backends.ts';
import type { LockOptions } from './lock.ts';
import { Mutex, RedlockMutex } from './mutex.ts';
import { required } from './options.ts';

/** One permit of a semaphore. */
export class Semaphore extends Mutex {
  protected override _kind = 'semaphore';
  protected _limit: number;

  /** @throws TypeError for a missing argument */
  constructor(client: object, key: string, limit: number, options?: LockOptions) {
    super(client, key, options);
    this._key = `semaphore:${key}`;
    this._limit = required('limit', limit, 'number');
  }

  /** @internal */
  protected override _backend(): Backend {
    return semaphoreBackend([this._client], this._key, this._identifier, { maxCount: this._limit });
  }
}

/** Several permits of a semaphore. */
export class MultiSemaphore extends Semaphore {
  protected override _kind = 'multi-semaphore';
  protected _permits: number;

  /** @throws TypeError for a missing argument */
  constructor(client: object, key: string, limit: number, permits: number, options?: LockOptions) {
    super(client, key, limit, options);
    this._permits = required('permits', permits, 'number');
  }

  /** @internal */
  protected override _backend(): Backend {
    const size = { maxCount: this._limit, weight: this._permits };
    return semaphoreBackend([this._client], this._key, this._identifier, size);
  }
}

/** One permit of a semaphore on a majority of independent servers. */
export class RedlockSemaphore extends RedlockMutex {
  protected override _kind = 'redlock-semaphore';
  protected _limit: number;

  /** @throws TypeError for a missing argument */
  constructor(clients: readonly object[], key: string, limit: number, options?: LockOptions) {
    super(clients, key, options);
    this._key = `semaphore:${key}`;
    this._limit = required('limit', limit, 'number');
  }

  /** @internal */
  protected override _backend(): Backend {
    return semaphoreBackend(this._clients, this._key, this._identifier, { maxCount: this._limit });
  }
}

/** Several permits of a semaphore on a majority of independent servers. */
export class RedlockMultiSemaphore extends RedlockSemaphore {
  protected override _kind = 'redlock-multi-semaphore';
  protected _permits: number;

  /** @throws TypeError for a missing argument */
  constructor(
    clients: readonly object[],
    key: string,
    limit: number,
    permits: number,
    options?: LockOptions,
  ) {
    super(clients, key, limit, options);
    this._permits = required('permits', permits, 'number');
  }

  /** @internal */
  protected override _backend(): Backend {
    const size = { maxCount: this._limit, weight: this._permits };
    return semaphoreBackend(this._clients, this._key, this._identifier, size);
  }
}
