/**
 * The classes `Redlock` and `Lock` of the drop-in for redlock 3 and 4. They share a file because their public
 * types refer to each other. The error messages are redlock's, since programs compare them.
 *
 * `Resources` stores the lock. An attempt fails with `NotOurs` if the lock is taken or lost, and with
 * `Unavailable` after errors of the clients (see `../drop-in/handle.ts`).
 */
import { EventEmitter } from 'node:events';
import { argumentError } from '../../util/argument-errors.ts';
import type { Evaluate } from '../drop-in/connection.ts';
import { reportFailure } from '../drop-in/failures.ts';
import { type DropInFailure, isFailure, NotOurs, Unavailable } from '../drop-in/handle.ts';
import { LOCK_SCRIPTS } from '../drop-in/plain.ts';
import { withRetries } from '../drop-in/retry.ts';
import { serversOf } from '../drop-in/servers.ts';
import { expirationOf, hasExpired, Resources } from '../redlock/resources.ts';
import {
  retryPolicyOf,
  type Script,
  type ScriptOption,
  type Settings,
  scriptOf,
  withDefaults,
} from '../redlock/settings.ts';
import { bluebird, type Callback, type Untyped, withCallback } from './callback.ts';
import { LockError } from './errors.ts';

/** A lock that is granted faster than this was free at the first attempt, however short `retryDelay` is. */
const SLOW_REPLY_MS = 50;

type ScriptName = 'lockScript' | 'unlockScript' | 'extendScript';
type SettingName = 'driftFactor' | 'retryCount' | 'retryDelay' | 'retryJitter' | 'queue';

/**
 * The options of a `Redlock`. The numbers and `queue` mean the same as the `Settings` of `holdfast/redlock`.
 * The other three options are functions that rewrite a Lua script.
 */
export type Options = { [K in SettingName]?: Settings[K] | undefined } & { [K in ScriptName]?: ScriptOption };
/** Gets the text of a Lua script, and returns the text to run in its place. */
export type LockScriptFunction = (script: string) => string;
/** An argument of the `EVAL` command. */
export type EvalArg = string | number;
/** A Redis client, as `@types/redlock` declares it. */
export interface CompatibleRedisClient {
  /** Runs a Lua script. */
  eval(...args: Untyped[]): Untyped;
}

/**
 * The lock that `lock()` resolves with. Any process can rebuild it from its fields, and extend or unlock it.
 * @example
 * import Redlock from 'holdfast/redlock4';
 *
 * const lock = await new Redlock([redis]).lock('invoice:42', 5_000);
 * await lock.extend(10_000);
 * await lock.unlock();
 */
export class Lock {
  /** The keys that are locked. `lock()` sets a list, which `@types/redlock` declares as a string. */
  resource: string & string[];
  /** The secret that proves ownership. */
  value: string;
  /** How many attempts polling would have made. */
  attempts: number;
  /** The `retryCount` of the call, less `attempts`. */
  attemptsRemaining: number;

  /** Rebuilds a lock from its fields. No command is sent. */
  constructor(
    /** The object that extends and unlocks this lock. */
    public redlock: Redlock,
    resource: string | string[],
    value: string | null,
    /** Until when the lock is valid, by `Date.now()`. */
    public expiration: number,
    attempts?: number,
    attemptsRemaining?: number,
  ) {
    this.resource = resource as string & string[];
    this.value = value as string;
    this.attempts = attempts as number;
    this.attemptsRemaining = attemptsRemaining as number;
  }

  /** Releases the lock. Rejects with a `LockError` if it has expired. */
  unlock(callback?: Callback): Promise<void> {
    return this.redlock.unlock(this, callback);
  }

  /**
   * Extends the lock to `ttl` ms from now, and resolves with this object. Rejects with a `LockError` if it
   * has expired.
   */
  extend(ttl: number, callback?: Callback<Lock>): Promise<Lock> {
    return this.redlock.extend(this, ttl, callback);
  }
}

/**
 * Replaces the `Redlock` class of redlock 3 and 4. See docs/stack/migrating.md before you change the import.
 * `require('holdfast/redlock4')` returns this class.
 *
 * It returns bluebird's promises if bluebird is installed, and native ones otherwise. The types declare
 * native promises. Install bluebird if you use `disposer`, `.tap` or a filtered `.catch`.
 * @example
 * import Redlock from 'holdfast/redlock4';
 *
 * const lock = await new Redlock([redis], { retryCount: 20 }).lock('invoice:42', 5_000);
 * try {
 *   await work();
 * } finally {
 *   await lock.unlock();
 * }
 */
export class Redlock extends EventEmitter {
  // `require` returns this class, so it carries the other exports.
  /** The error class, for programs that use `require`. */
  static readonly LockError = LockError;
  /** The lock class, for programs that use `require`. */
  static readonly Lock = Lock;
  /** This class, for programs that destructure the result of `require`. */
  static readonly Redlock = Redlock;
  /** This class, for default imports that were compiled to `require`. */
  static readonly default = Redlock;
  /** The error class. */
  readonly LockError = LockError;
  /** The lock class. */
  readonly Lock = Lock;
  /** The clients that were passed to the constructor. */
  servers: CompatibleRedisClient[];
  /** The fraction of the TTL that is allowed for clock drift. Default 0.01. */
  driftFactor: number;
  /** A call waits for this many times `retryDelay`; -1 waits forever. Default 10. */
  retryCount: number;
  /** The pause between two attempts, in ms. Default 200. */
  retryDelay: number;
  /** The maximum random variation of that pause, in ms. Default 100. */
  retryJitter: number;
  /** The text of the Lua script that locks. */
  lockScript: string;
  /** The text of the Lua script that unlocks. */
  unlockScript: string;
  /** The text of the Lua script that extends a lock. */
  extendScript: string;
  /** The text and the hash of each Lua script. */
  scripts: Record<ScriptName, Script>;

  /**
   * Creates the object, and sends no command. All objects on the same clients share one Holdfast instance.
   * @param clients One client for each independent server or cluster.
   */
  constructor(clients: readonly object[], options?: Options) {
    super();
    if (clients.length === 0)
      throw argumentError('Redlock must be instantiated with at least one redis server.');
    const settings = withDefaults(options ?? {});
    this.servers = clients as CompatibleRedisClient[];
    this.driftFactor = settings.driftFactor;
    this.retryCount = settings.retryCount;
    this.retryDelay = settings.retryDelay;
    this.retryJitter = settings.retryJitter;
    Reflect.set(this, QUEUE, settings.queue);
    this.scripts = {
      lockScript: scriptOf(options?.lockScript, LOCK_SCRIPTS.acquire),
      unlockScript: scriptOf(options?.unlockScript, LOCK_SCRIPTS.release),
      extendScript: scriptOf(options?.extendScript, LOCK_SCRIPTS.renew),
    };
    this.lockScript = this.scripts.lockScript.value;
    this.unlockScript = this.scripts.unlockScript.value;
    this.extendScript = this.scripts.extendScript.value;
  }

  /**
   * Locks one resource, or all of a list, for `ttl` ms. Rejects with a `LockError` when the retries are used
   * up.
   */
  lock(resource: string | string[], ttl: number, callback?: Callback<Lock>): Promise<Lock> {
    return withCallback(acquire(this, resource, ttl), callback);
  }

  /** An alias of `lock`. */
  acquire(resource: string | string[], ttl: number, callback?: Callback<Lock>): Promise<Lock> {
    return withCallback(acquire(this, resource, ttl), callback);
  }

  /**
   * Like `lock`, with `retryCount`, `retryDelay` or `queue` for this call. As in redlock, 0 means the
   * constructor's value.
   */
  lockWithOptions(
    resource: string | string[],
    ttl: number,
    options: Options | Callback<Lock> | undefined,
    callback?: Callback<Lock>,
  ): Promise<Lock> {
    if (typeof options === 'function') return withCallback(acquire(this, resource, ttl), callback ?? options);
    return withCallback(acquire(this, resource, ttl, options), callback);
  }

  /** An alias of `lockWithOptions`. */
  acquireWithOptions(...args: Parameters<Redlock['lockWithOptions']>): Promise<Lock> {
    return Redlock.prototype.lockWithOptions.apply(this, args);
  }

  /** Releases the lock. Rejects with a `LockError` if it has expired. */
  unlock(lock: Lock, callback?: Callback): Promise<void> {
    return withCallback(release(this, lock), callback);
  }

  /** An alias of `unlock`. */
  release(lock: Lock, callback?: Callback): Promise<void> {
    return withCallback(release(this, lock), callback);
  }

  /** Extends the lock to `ttl` ms from now. Rejects with a `LockError` if it has expired. */
  extend(lock: Lock, ttl: number, callback?: Callback<Lock>): Promise<Lock> {
    return withCallback(extend(this, lock, ttl), callback);
  }

  /**
   * Creates a disposer for bluebird's `using`.
   * @param onError Called if the release fails. By default, that error is ignored.
   * @throws TypeError if bluebird is not installed
   */
  disposer(resource: string | string[], ttl: number, onError?: Callback): Untyped {
    if (bluebird === undefined) throw argumentError('disposer: needs bluebird; run `npm install bluebird`');
    const dispose = (lock: Lock) => lock.unlock().catch((error: unknown) => onError?.(error));
    return bluebird.resolve(acquire(this, resource, ttl)).disposer(dispose);
  }

  /** Calls `quit` on every client, and resolves with their replies. Locks are not released; they expire. */
  quit(callback?: Callback<Untyped>): Promise<Untyped> {
    return withCallback(Promise.all(this.servers.map(async (client: Untyped) => client.quit())), callback);
  }
}

// The namespace below shadows these types' names, so it reaches them through aliases.
type OuterCallback<T> = Callback<T>;
interface Outer {
  Redlock: Redlock;
  Options: Options;
  Client: CompatibleRedisClient;
}

export declare namespace Redlock {
  type Redlock = Outer['Redlock'];
  type Lock = InstanceType<typeof Lock>;
  type LockError = InstanceType<typeof LockError>;
  type Options = Outer['Options'];
  type Callback<T> = OuterCallback<T>;
  type CompatibleRedisClient = Outer['Client'];
  type EvalArg = string | number;
  type LockScriptFunction = (script: string) => string;
  type UnlockScriptFunction = LockScriptFunction;
  type ExtendScriptFunction = LockScriptFunction;
}

/**
 * The key under which a `Redlock` keeps its `queue` option. A subclass may have a `queue` property of its
 * own.
 */
const QUEUE = Symbol('queue');

/** Sends a script with a callback, for a client that Holdfast has no adapter for. */
const evaluate: Evaluate = (client, method, script, keyCount, args) =>
  new Promise((resolve, reject) => {
    const done = (error: unknown, reply: unknown) => (error ? reject(error) : resolve(reply));
    if (method === 'evalsha') client.evalsha(script, [keyCount, ...args], done);
    else client.eval([script, keyCount, ...args], done);
  });

function resourcesOf(redlock: Redlock, resource: string | string[]): Resources {
  const { lockScript, extendScript, unlockScript } = redlock.scripts;
  const scripts = { acquire: lockScript.value, renew: extendScript.value, release: unlockScript.value };
  return new Resources(serversOf(redlock.servers), { scripts, evaluate }, listOf(resource));
}

const listOf = (resource: string | string[]) => (Array.isArray(resource) ? resource : [resource]);

async function acquire(
  redlock: Redlock,
  resource: string | string[],
  ttl: number,
  options?: Options,
): Promise<Lock> {
  const resources = resourcesOf(redlock, resource);
  const retryCount = options?.retryCount || redlock.retryCount;
  const retryDelay = options?.retryDelay || redlock.retryDelay;
  const queue = options?.queue ?? Reflect.get(redlock, QUEUE);
  let failures = 0;
  const policy = retryPolicyOf(
    { retryCount, retryDelay, retryJitter: redlock.retryJitter, queue },
    (failure) => {
      failures++;
      emitClientErrors(redlock, failure);
      return true;
    },
  );
  const startedAt = performance.now();
  const stalledMs = resources.servers.watchStalls();
  try {
    return await withRetries(resources.servers, policy, async (waitMs) => {
      const handle = await resources.acquire({ ttlMs: Number(ttl), waitMs });
      const expiration = expirationOf(handle, ttl, redlock.driftFactor);
      if (expiration <= Date.now()) {
        await handle.release();
        throw new NotOurs();
      }
      // A wait in the queue is a single attempt, so `attempts` is estimated from how long the wait took.
      const waitedMs = performance.now() - startedAt - stalledMs();
      const polls = queue && waitedMs >= SLOW_REPLY_MS ? Math.floor(waitedMs / Math.max(1, retryDelay)) : 0;
      const attempts = Math.min(policy.maxAttempts, 1 + Math.max(failures, polls));
      const lock = new Lock(
        redlock,
        listOf(resource),
        handle.value,
        expiration,
        attempts,
        retryCount - attempts,
      );
      return resources.attach(lock, handle);
    });
  } catch (error) {
    reportFailure(resources.servers, resources.keys, error, policy);
    throw lockErrorOf(error, exceeded(retryCount, resource), policy.maxAttempts);
  }
}

async function extend(redlock: Redlock, lock: Lock, ttl: number): Promise<Lock> {
  const { resource } = lock;
  if (hasExpired(lock))
    throw new LockError(
      `Cannot extend lock on resource "${resource}" because the lock has already expired.`,
      0,
    );
  const resources = resourcesOf(redlock, resource);
  const policy = retryPolicyOf(redlock, (failure) => {
    emitClientErrors(redlock, failure);
    // Only errors of the clients are retried, since a lost lock stays lost.
    return failure instanceof Unavailable;
  });
  try {
    const handle = await withRetries(resources.servers, policy, () => resources.renew(lock, Number(ttl)));
    const expiration = expirationOf(handle, ttl, redlock.driftFactor);
    if (expiration + (handle.untrustedMs ?? 0) <= Date.now()) throw new NotOurs();
    return Object.assign(lock, { expiration });
  } catch (error) {
    // In version 4, a failed extension gives up the lock.
    await resources
      .handleOf(lock)
      .release()
      .catch(() => {});
    throw lockErrorOf(error, exceeded(redlock.retryCount, resource), policy.maxAttempts);
  }
}

async function release(redlock: Redlock, lock: Lock): Promise<void> {
  lock.expiration = 0;
  try {
    await resourcesOf(redlock, lock.resource).handleOf(lock).release();
  } catch (error) {
    if (isFailure(error)) emitClientErrors(redlock, error);
    throw lockErrorOf(error, `Unable to fully release the lock on resource "${lock.resource}".`);
  }
}

function emitClientErrors(redlock: Redlock, failure: DropInFailure): void {
  if (failure instanceof NotOurs) return;
  for (const error of failure.errors)
    if (error && !(error instanceof NotOurs)) redlock.emit('clientError', error);
}

function exceeded(retryCount: number, resource: string | string[]): string {
  return `Exceeded ${retryCount} attempts to lock the resource "${listOf(resource)}".`;
}

function lockErrorOf(error: unknown, message: string, attempts?: number): unknown {
  return isFailure(error) ? new LockError(message, attempts, { cause: error.cause ?? error }) : error;
}
