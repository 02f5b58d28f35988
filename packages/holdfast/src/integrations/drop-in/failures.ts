/**
 * Tells `holdfast/opentelemetry` about a drop-in's acquire whose last attempt has failed. The failure is
 * translated to the error that Holdfast's own API would have thrown, so that both are counted alike.
 */
import {
  AcquireTimeoutError,
  ConnectionError,
  HoldfastError,
  QuorumError,
  type Subject,
} from '../../errors.ts';
import { failureError } from '../../failure/explain.ts';
import { dropInObservers } from '../../session/drop-in-observers.ts';
import { type DropInFailure, isFailure, NotOurs } from './handle.ts';
import type { RetryPolicy } from './retry.ts';
import type { Servers } from './servers.ts';

/** @param keys the keys of the lock. The failure is counted once, under the name of the first key. */
export function reportFailure(
  servers: Servers,
  keys: readonly string[],
  error: unknown,
  { maxAttempts, timeoutMs, signal }: Pick<RetryPolicy, 'maxAttempts' | 'timeoutMs' | 'signal'>,
): void {
  if (dropInObservers.size === 0) return;
  // A key may be a Buffer.
  const name = String(keys[0] ?? '');
  const target = { kind: 'lock', name, key: name } as const;
  const call = {
    target,
    error: isFailure(error) ? translated(servers, target, error) : error,
    waitMs: maxAttempts > 1 ? timeoutMs : 0,
    signal,
  };
  for (const observer of dropInObservers) observer(call, servers.instance?.context.session.store);
}

function translated(servers: Servers, subject: Subject, failure: DropInFailure): unknown {
  if (failure instanceof NotOurs && failure.cause instanceof ConnectionError) return failure.cause;
  if (isContention(servers, failure)) return new AcquireTimeoutError(subject, 0);
  if (failure.cause instanceof HoldfastError) return failure.cause;
  if (servers.connections.length > 1) return new QuorumError(subject, servers.majority, []);
  return failureError(failure.cause, subject, 0);
}

/**
 * Whether the acquire failed because others have the lock. `NotOurs` always means that. The other kind of
 * failure, `Unavailable`, lists an error for each server (see `handle.ts`). It counts as contention if some
 * server has found the lock taken, and a majority has no other error: for example, if one of three servers is
 * down, and another replies that the lock is taken.
 */
function isContention({ connections, majority }: Servers, failure: DropInFailure): boolean {
  if (failure instanceof NotOurs) return true;
  const errors = failure.errors.filter(Boolean);
  const failing = errors.filter((error) => !(error instanceof NotOurs)).length;
  return failing < errors.length && connections.length - failing >= majority;
}
