/** The semaphores, with redis-semaphore's class hierarchy. */
import { type Backend, semaphoreBackend } from './backends.ts';
import type { LockOptions } from './lock.ts';
import { Mutex, RedlockMutex } from './mutex.ts';
import { required } from './options.ts';

/**
 * One permit of a semaphore.
 * @example
 * import { Semaphore } from 'holdfast/redis-semaphore';
 *
 * const semaphore = new Semaphore(redis, 'renderer', 5);
 * await semaphore.acquire();
 * await work().finally(() => semaphore.release());
 */
export class Semaphore extends Mutex {
  protected override _kind = 'semaphore';
  protected _limit: number;

  /**
   * Creates an object that takes one of the `limit` permits of `key`. No command is sent.
   * @throws TypeError for a missing argument
   */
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

/**
 * Several permits of a semaphore.
 * @example
 * import { MultiSemaphore } from 'holdfast/redis-semaphore';
 *
 * const semaphore = new MultiSemaphore(redis, 'renderer', 5, 2); // two of five permits
 */
export class MultiSemaphore extends Semaphore {
  protected override _kind = 'multi-semaphore';
  protected _permits: number;

  /**
   * Creates an object that takes `permits` of the `limit` permits of `key`. No command is sent.
   * @throws TypeError for a missing argument
   */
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

/**
 * One permit of a semaphore on a majority of independent servers.
 * @example
 * import { RedlockSemaphore } from 'holdfast/redis-semaphore';
 * import { Redis } from 'ioredis';
 *
 * const semaphore = new RedlockSemaphore([new Redis(6379), new Redis(6380), new Redis(6381)], 'renderer', 5);
 */
export class RedlockSemaphore extends RedlockMutex {
  protected override _kind = 'redlock-semaphore';
  protected _limit: number;

  /**
   * Creates an object that takes one of the `limit` permits of `key`. No command is sent.
   * @throws TypeError for a missing argument
   */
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

/**
 * Several permits of a semaphore on a majority of independent servers.
 * @example
 * import { RedlockMultiSemaphore } from 'holdfast/redis-semaphore';
 * import { Redis } from 'ioredis';
 *
 * const clients = [new Redis(6379), new Redis(6380), new Redis(6381)];
 * const semaphore = new RedlockMultiSemaphore(clients, 'renderer', 5, 2); // two of five permits
 */
export class RedlockMultiSemaphore extends RedlockSemaphore {
  protected override _kind = 'redlock-multi-semaphore';
  protected _permits: number;

  /**
   * Creates an object that takes `permits` of the `limit` permits of `key`. No command is sent.
   * @throws TypeError for a missing argument
   */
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
