/**
 * The classes `Redlock` and `Lock` of the drop-in for redlock 5. They share a file because their public types
 * refer to each other. They have no private state, so they work behind proxies and as copies.
 *
 * Each operation is a `Call` (below), and `resources.ts` stores the lock. An attempt fails with `NotOurs` if
 * the lock is taken or lost (see `../drop-in/handle.ts`).
 */
import { EventEmitter } from 'node:events';
import { checkWork } from '../../lease/use.ts';
import { argumentError } from '../../util/argument-errors.ts';
import type { Evaluate } from '../drop-in/connection.ts';
import { reportFailure } from '../drop-in/failures.ts';
import { type Handle, isFailure, NotOurs } from '../drop-in/handle.ts';
import { KeepAlive } from '../drop-in/keep-alive.ts';
import { LOCK_SCRIPTS } from '../drop-in/plain.ts';
import { withRetries } from '../drop-in/retry.ts';
import { serversOf } from '../drop-in/servers.ts';
import { type Client, databaseOf, inDatabase } from './database.ts';
import {
  ExecutionError,
  type ExecutionResult,
  type ExecutionStats,
  expiredError,
  statsOf,
} from './errors.ts';
import { expirationOf, hasExpired, Resources } from './resources.ts';
import {
  type FullSettings,
  retryPolicyOf,
  type Script,
  type ScriptOption,
  type Settings,
  scriptOf,
  withDefaults,
} from './settings.ts';

/** Bounds `attempts` for endless retries. */
const MAX_LISTED_ATTEMPTS = 10_000;

/**
 * The signal that `Redlock.using` passes to its routine. It aborts when the lock is lost; `error` says why.
 */
export type RedlockAbortSignal = AbortSignal & { error?: Error };

/** The second argument of the routine of `Redlock.using`. */
export interface RedlockUsingContext {
  /** The current lock. */
  lock: Lock;
  /** How often the lock has been extended. */
  extensions: number;
}

type Routine<T> = (signal: RedlockAbortSignal, context: RedlockUsingContext) => Promise<T>;
type ScriptName = 'acquireScript' | 'extendScript' | 'releaseScript';

/**
 * The lock that `acquire` resolves with.
 * @example
 * import { Redlock } from 'holdfast/redlock';
 *
 * let lock = await new Redlock([redis]).acquire(['invoice:42'], 5_000);
 * try {
 *   await work();
 *   lock = await lock.extend(5_000);
 *   await work();
 * } finally {
 *   await lock.release();
 * }
 */
export class Lock {
  /**
   * Any process can rebuild a lock from its `resources`, secret `value` and `expiration`, and extend or
   * release it.
   */
  constructor(
    /** The object that extends and releases this lock. */
    readonly redlock: Redlock,
    /** The keys that are locked. */
    readonly resources: string[],
    /** The secret that proves ownership. */
    readonly value: string,
    /** The votes of the servers on the attempts to acquire the lock. */
    readonly attempts: ReadonlyArray<Promise<ExecutionStats>>,
    /** Until when the lock is valid, by `Date.now()`. */
    public expiration: number,
    /** The settings that `extend` uses in place of those of the `Redlock`. */
    readonly settings?: Partial<Settings>,
  ) {}

  /** Releases the lock. Rejects with an `ExecutionError` if it has expired. */
  release(): Promise<ExecutionResult> {
    return this.redlock.release(this);
  }

  /** Extends the lock to `duration` ms from now. The result replaces this `Lock`. */
  extend(duration: number): Promise<Lock> {
    return this.redlock.extend(this, duration, this.settings);
  }
}

/**
 * Replaces the `Redlock` class of redlock 5. See docs/stack/migrating.md before you change the import.
 *
 * You can create one for each request, because those with the same clients share one Holdfast instance. Unit
 * tests can keep using ioredis-mock, where waiters poll instead of queueing.
 * @example
 * import { Redlock } from 'holdfast/redlock';
 *
 * const redlock = new Redlock([redis], { retryCount: 20 });
 * await redlock.using(['invoice:42'], 5_000, (signal) => work(signal));
 */
export class Redlock extends EventEmitter {
  /** The clients that were passed to the constructor. */
  readonly clients: Set<Client>;
  /** The settings, with the defaults filled in. */
  readonly settings: FullSettings;
  /** The text and the hash of each Lua script. */
  readonly scripts: Readonly<Record<ScriptName, Script>>;

  /**
   * Creates the object, and sends no command. All objects on the same clients share one Holdfast instance.
   * @param clients One client for each independent server or cluster.
   * @param scripts Functions that rewrite the Lua scripts. With a custom script, waiters poll.
   */
  constructor(
    clients: Iterable<Client>,
    settings?: Partial<Settings>,
    scripts?: { readonly [K in ScriptName]?: ScriptOption },
  ) {
    super();
    // An `error` event without a listener would throw.
    this.on('error', () => {});
    this.clients = new Set(clients);
    if (this.clients.size === 0)
      throw argumentError('Redlock must be instantiated with at least one redis client.');
    this.settings = { ...withDefaults(settings ?? {}), db: databaseOf(this.clients, settings?.db) };
    this.scripts = {
      acquireScript: scriptOf(scripts?.acquireScript, LOCK_SCRIPTS.acquire),
      extendScript: scriptOf(scripts?.extendScript, LOCK_SCRIPTS.renew),
      releaseScript: scriptOf(scripts?.releaseScript, LOCK_SCRIPTS.release),
    };
  }

  /**
   * Locks all resources for `duration` ms. Rejects with an `ExecutionError` when the retries are used up. It
   * costs one round trip if they are free.
   */
  async acquire(resources: string[], duration: number, settings?: Partial<Settings>): Promise<Lock> {
    checkDuration(duration);
    const call = new Call(this, resources, settings);
    const handle = await call.run((waitMs) => call.resources.acquire({ ttlMs: duration, waitMs }), {
      acquires: true,
    });
    return call.lock(handle, duration);
  }

  /** Releases the lock. Rejects with an `ExecutionError` if it has expired. It costs one round trip. */
  async release(lock: Lock, settings?: Partial<Settings>): Promise<ExecutionResult> {
    const start = Date.now();
    lock.expiration = 0;
    const call = new Call(this, lock.resources, settings);
    await call.run(() => call.resources.handleOf(lock).release());
    return { attempts: call.attempts, start };
  }

  /**
   * Extends the lock to `duration` ms from now, and resolves with a new `Lock`. Rejects with an
   * `ExecutionError` if it has expired.
   */
  async extend(existing: Lock, duration: number, settings?: Partial<Settings>): Promise<Lock> {
    checkDuration(duration);
    if (hasExpired(existing)) throw expiredError();
    const call = new Call(this, existing.resources, settings);
    const handle = await call.run(() => call.resources.renew(existing, duration));
    existing.expiration = 0;
    return call.lock(handle, duration);
  }

  /**
   * Runs `routine` under the lock, by calling `acquire`, `extend` and `release`. Rejects with the routine's
   * error if there is one, and otherwise with an `ExecutionError` if the lock was lost.
   */
  async using<T>(
    resources: string[],
    duration: number,
    settings: Partial<Settings>,
    routine?: Routine<T>,
  ): Promise<T>;
  async using<T>(resources: string[], duration: number, routine: Routine<T>): Promise<T>;
  async using<T>(
    resources: string[],
    duration: number,
    second: Partial<Settings> | Routine<T>,
    third?: Routine<T>,
  ): Promise<T> {
    checkDuration(duration);
    const routine = third ?? second;
    if (typeof routine !== 'function') throw argumentError('INVARIANT: routine is not a function.');
    checkWork(routine, 'using(resources, duration, routine)');
    const settings = typeof second === 'function' ? this.settings : { ...this.settings, ...second };
    const context = { lock: await this.acquire(resources, duration, settings), extensions: 0 };
    // The lock may have expired already, if another routine has blocked the event loop since the reply.
    for (let attempt = 1; context.lock.expiration <= Date.now(); attempt++) {
      const policy = retryPolicyOf(settings, () => true);
      if (attempt >= policy.maxAttempts) {
        const error = new ExecutionError(
          'The lock expired before the routine could begin.',
          context.lock.attempts,
        );
        const { servers, keys } = new Call(this, resources, settings).resources;
        reportFailure(servers, keys, error, policy);
        throw error;
      }
      context.lock = await this.acquire(resources, duration, settings);
    }
    const controller = new AbortController();
    // The lock is extended after a third of its duration, or earlier if only the threshold is left by then. A
    // threshold that would leave under 100 ms between extensions is ignored.
    const untilThresholdMs = duration - settings.automaticExtensionThreshold;
    const keepAlive = new KeepAlive({
      intervalMs: Math.min(duration / 3, untilThresholdMs >= 100 ? untilThresholdMs : duration),
      ref: true,
      remainingMs: () => context.lock.expiration - Date.now(),
      async renew() {
        context.lock = await context.lock.extend(duration);
        context.extensions++;
      },
      isLoss: (error) => error instanceof ExecutionError && error.cause instanceof NotOurs,
      lost(error = expiredError()) {
        Object.assign(controller.signal, { error });
        controller.abort(error);
      },
    });
    const release = async () => {
      keepAlive.stop();
      await keepAlive.renewal;
      await context.lock.release();
    };
    let result: T;
    try {
      result = await routine(controller.signal, context);
    } catch (error) {
      await release().catch(() => {});
      throw error;
    }
    await release();
    return result;
  }

  /** Calls `quit` on every client. Locks are not released; they expire. */
  async quit(): Promise<void> {
    await Promise.all([...this.clients].map((client) => client.quit()));
  }
}

const evaluate: Evaluate = (client, method, script, keyCount, args) => client[method](script, keyCount, args);

/** One acquire, extension or release, with its retries and `error` events. */
class Call {
  readonly resources: Resources;
  readonly attempts: Promise<ExecutionStats>[] = [];

  constructor(
    private readonly redlock: Redlock,
    private readonly names: string[],
    private readonly settings: Partial<Settings> | undefined,
  ) {
    const { acquireScript, extendScript, releaseScript } = redlock.scripts;
    const scripts = { acquire: acquireScript.value, renew: extendScript.value, release: releaseScript.value };
    const servers = serversOf(inDatabase(redlock.clients, redlock.settings.db));
    this.resources = new Resources(servers, { scripts, evaluate }, names);
  }

  /**
   * Runs `attempt` with the retries that the settings allow.
   * @param acquires whether the call is an acquire. Only an acquire is retried after `NotOurs`, since a taken
   *   lock may become free, whereas a lost lock stays lost.
   */
  async run<T>(attempt: (waitMs: number) => Promise<T>, { acquires = false } = {}): Promise<T> {
    const { redlock, attempts, settings } = this;
    const { servers, keys } = this.resources;
    const policy = retryPolicyOf(
      settings ? { ...redlock.settings, ...settings } : redlock.settings,
      (failure) => {
        const stats = statsOf(redlock.clients, keys.length, failure);
        if (attempts.push(Promise.resolve(stats)) > MAX_LISTED_ATTEMPTS) attempts.shift();
        if (redlock.listenerCount('error') > 0)
          for (const error of stats.votesAgainst.values()) redlock.emit('error', error);
        return acquires || !(failure instanceof NotOurs);
      },
    );
    try {
      const result = await withRetries(servers, policy, attempt);
      attempts.push(Promise.resolve(statsOf(redlock.clients, keys.length)));
      return result;
    } catch (error) {
      if (acquires) reportFailure(servers, keys, error, policy);
      if (!isFailure(error)) throw error;
      // Redlock lists one entry for each attempt. Fewer were made here, so the last entry is repeated.
      if (policy.maxAttempts <= MAX_LISTED_ATTEMPTS)
        while (attempts.length < policy.maxAttempts) attempts.push(...attempts.slice(-1));
      const message = 'The operation was unable to achieve a quorum during its retry window.';
      throw new ExecutionError(message, attempts, { cause: error.cause ?? error });
    }
  }

  lock(handle: Handle, duration: number): Lock {
    const { redlock, names, attempts, settings } = this;
    const expiration = expirationOf(handle, duration, settings?.driftFactor ?? redlock.settings.driftFactor);
    return this.resources.attach(
      new Lock(redlock, names, handle.value, attempts, expiration, settings),
      handle,
    );
  }
}

function checkDuration(duration: number): void {
  if (Math.floor(duration) !== duration)
    throw argumentError('Duration must be an integer value in milliseconds.');
}
