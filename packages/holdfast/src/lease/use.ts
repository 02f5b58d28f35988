/** Runs a function under a lease: the body of every `use`. */

import { withCallerStack } from '../caller-stack.ts';
import type { LeaseLostError } from '../errors.ts';
import type { AcquireOptions, HeldLease, UseOptions } from '../options/types.ts';
import { boolean } from '../options/values.ts';
import { argumentError } from '../util/argument-errors.ts';
import { holdsOf, runAsHolder, sessionOf } from './held-by-caller.ts';
import { warnIfStream } from './returned-stream.ts';

/** A lease, or the leases of `holdfast.all()`. */
interface Usable extends HeldLease, AsyncDisposable {
  readonly lost: LeaseLostError | undefined;
}

export function checkFunction(fn: unknown, call = 'use(fn)'): void {
  if (typeof fn !== 'function')
    throw argumentError(`${call}: expected a function to run under the lease, got ${typeof fn}`);
}

/** Checks and removes `keepResult`. The acquire checks the other options. */
function forAcquire<Options>(options: Options): Options {
  if (typeof options !== 'object' || options === null || !('keepResult' in options)) return options;
  const { keepResult, ...rest } = options as UseOptions;
  if (keepResult !== undefined) boolean('keepResult', keepResult);
  return rest as Options;
}

const signalOf = (options: unknown) => (options as AcquireOptions | undefined)?.signal;

/**
 * Acquires, runs `fn` and releases the lease. Rejects with `fn`'s error if it has one, and otherwise with
 * `LeaseLostError` if the lease was lost before `fn` settled, unless `keepResult` is set.
 */
export async function runUnder<L extends Usable, T, Options>(
  acquire: (options?: Options) => L | Promise<L>,
  fn: (lease: L) => T | PromiseLike<T>,
  options?: Options,
): Promise<T> {
  checkFunction(fn);
  let lease: L;
  try {
    lease = await acquire(forAcquire(options));
  } catch (error) {
    throw withCallerStack(error, signalOf(options));
  }
  const { running } = sessionOf(lease);
  const work = running.begin(holdsOf(lease).map(({ target }) => target.name));
  try {
    let result: T;
    try {
      result = await runAsHolder(lease, () => fn(lease));
    } finally {
      await lease[Symbol.asyncDispose]();
    }
    // After the release, `lost` is certain: it checks the validity, and the server's reply shows whether the
    // lease was still there.
    if (lease.lost !== undefined && !(options as UseOptions | undefined)?.keepResult) throw lease.lost;
    warnIfStream(lease, result);
    return result;
  } catch (error) {
    throw error === lease.lost ? withCallerStack(error) : error;
  } finally {
    running.end(work);
  }
}

/** What `tryUse` resolves with: the result of the function, or that it did not run because of contention. */
export type TryUseResult<T> =
  | { readonly acquired: true; readonly value: T }
  | { readonly acquired: false; readonly value?: undefined };

/** The body of every `tryUse`. */
export async function tryRunUnder<L extends Usable, T, Options>(
  tryAcquire: (options?: Options) => Promise<L | undefined>,
  fn: (lease: L) => T | PromiseLike<T>,
  options?: Options,
): Promise<TryUseResult<T>> {
  checkFunction(fn, 'tryUse(fn)');
  let lease: L | undefined;
  try {
    lease = await tryAcquire(forAcquire(options));
  } catch (error) {
    throw withCallerStack(error, signalOf(options));
  }
  if (lease === undefined) return { acquired: false };
  return { acquired: true, value: await runUnder(() => lease, fn, options) };
}
