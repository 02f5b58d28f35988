/** The mutexes. They use redis-semaphore's keys, so mutexes of both libraries exclude each other. */
import { argumentError } from '../../util/argument-errors.ts';
import { type Backend, mutexBackend } from './backends.ts';
import { Lock, type LockOptions } from './lock.ts';
import { required } from './options.ts';

/**
 * Replaces the `Mutex` class of redis-semaphore: a lock that is renewed until you release it.
 * @example
 * import { Mutex } from 'holdfast/redis-semaphore';
 *
 * const mutex = new Mutex(redis, 'invoice:42');
 * await mutex.acquire();
 * try {
 *   await work();
 * } finally {
 *   await mutex.release();
 * }
 */
export class Mutex extends Lock {
  protected _kind = 'mutex';
  protected _key: string;
  protected _client: object;

  /**
   * Creates a mutex for `key`. No command is sent.
   * @throws TypeError for a missing client or key
   */
  constructor(client: object, key: string, options?: LockOptions) {
    super(options);
    this._client = required('client', client);
    this._key = `mutex:${required('key', key, 'string')}`;
  }

  /** @internal */
  protected _backend(): Backend {
    return mutexBackend([this._client], this._key, this._identifier);
  }
}

/**
 * A mutex on a majority of independent servers.
 * @example
 * import { RedlockMutex } from 'holdfast/redis-semaphore';
 * import { Redis } from 'ioredis';
 *
 * const mutex = new RedlockMutex([new Redis(6379), new Redis(6380), new Redis(6381)], 'invoice:42');
 */
export class RedlockMutex extends Lock {
  protected _kind = 'redlock-mutex';
  protected _key: string;
  protected _clients: readonly object[];
  protected override readonly _toleratesErrors = true;

  /**
   * Creates a mutex for `key`, with one client for each server. No command is sent.
   * @throws TypeError for missing clients or a missing key
   */
  constructor(clients: readonly object[], key: string, options?: LockOptions) {
    super(options);
    if (!Array.isArray(clients)) throw argumentError('"clients" array is required');
    this._clients = clients;
    this._key = `mutex:${required('key', key, 'string')}`;
  }

  /** @internal */
  protected _backend(): Backend {
    return mutexBackend(this._clients, this._key, this._identifier);
  }
}
