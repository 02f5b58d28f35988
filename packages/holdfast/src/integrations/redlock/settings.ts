/** The settings of redlock 4 and 5, and the retry policy that follows from them. */
import { sha1 } from '../drop-in/connection.ts';
import type { RetryPolicy } from '../drop-in/retry.ts';

/** The settings of a `Redlock`, or of a single call. */
export interface Settings {
  /**
   * `lock.expiration` is earlier than the key's expiry by this fraction of the duration, plus 2 ms. Default
   * 0.01.
   */
  readonly driftFactor?: number;
  /** An acquire waits in the queue for this many times `retryDelay`; -1 waits forever. Default 10. */
  readonly retryCount?: number;
  /** The pause between two attempts, in ms. Default 200. */
  readonly retryDelay?: number;
  /** The maximum random variation of that pause, in ms. Default 100. */
  readonly retryJitter?: number;
  /**
   * `using` extends the lock after a third of its duration, or earlier if only this many ms are left. Default
   * 500.
   */
  readonly automaticExtensionThreshold?: number;
  /**
   * `false` polls every `retryDelay`, as redlock does. Use it while the original library shares the locks:
   * Holdfast hands a lock directly to the next waiter, which starves pollers. Default true.
   */
  readonly queue?: boolean;
  /**
   * The database of the locks, 0 to 15; any other value counts as 0. Only for one client of one server.
   * Default: the client's own database, whereas the fork of redlock defaults to 0.
   */
  readonly db?: number;
}

export type FullSettings = Required<Settings>;

/** As in redlock, a setting that is not a number gets its default. */
export function withDefaults(given: { readonly [K in keyof Settings]?: unknown }): Omit<FullSettings, 'db'> {
  const number = (value: unknown, fallback: number) => (typeof value === 'number' ? value : fallback);
  return {
    driftFactor: number(given.driftFactor, 0.01),
    retryCount: number(given.retryCount, 10),
    retryDelay: number(given.retryDelay, 200),
    retryJitter: number(given.retryJitter, 100),
    automaticExtensionThreshold: number(given.automaticExtensionThreshold, 500),
    queue: given.queue !== false,
  };
}

/** Redlock does not check the settings of a single call, so they may be strings or `undefined`. */
export function retryPolicyOf(
  { retryCount, retryDelay, retryJitter, queue }: Settings,
  onFailure: RetryPolicy['onFailure'],
): RetryPolicy {
  const retries = retryCount === -1 ? Infinity : Math.ceil(Number(retryCount)) || 0;
  return {
    queue: queue !== false,
    maxAttempts: 1 + Math.max(0, retries),
    delayMs: Number(retryDelay) || 0,
    jitterMs: Number(retryJitter) || 0,
    onFailure,
  };
}

/** A function that rewrites a Lua script. As in redlock, a string is ignored. */
export type ScriptOption = string | ((script: string) => string) | undefined;

export interface Script {
  value: string;
  hash: string;
}

export function scriptOf(option: ScriptOption, standard: string): Script {
  const value = typeof option === 'function' ? option(standard) : standard;
  return { value, hash: sha1(value) };
}
