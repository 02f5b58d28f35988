/** The errors of redlock, with the reply of each server. */
import { AcquireTimeoutError, ClosedError, NotAdoptedError, QuorumError } from '../../errors.ts';
import type { Client } from './settings.ts';

/** The servers' votes. With several servers, some may be missing, since Holdfast does not wait for more than a majority. */
export interface ExecutionStats {
  readonly membershipSize: number;
  readonly quorumSize: number;
  readonly votesFor: Set<Client>;
  readonly votesAgainst: Map<Client, Error>;
}

export interface ExecutionResult {
  readonly attempts: ReadonlyArray<Promise<ExecutionStats>>;
  /** When the call began, by `Date.now()`. */
  readonly start: number;
}

/** The same texts as in redlock and ioredis, since programs may compare them. The real reason is in `cause`. */
const FAILED = 'The operation was unable to achieve a quorum during its retry window.';
export const NO_INTEGER = 'Duration must be an integer value in milliseconds.';
const CLOSED = 'Connection is closed.';
const applied = (count: number) => `The operation was applied to: 0 of the ${count} requested resources.`;

/** Somebody else holds the lock. */
export class ResourceLockedError extends Error {
  override readonly name = 'ResourceLockedError';
}

/** A lock was not acquired, extended or released. `cause` says why. */
export class ExecutionError extends Error {
  override readonly name = 'ExecutionError';
  constructor(
    message: string,
    readonly attempts: ReadonlyArray<Promise<ExecutionStats>>,
    options?: { readonly cause?: unknown },
  ) {
    super(message, options);
  }
}

/** The lock had ended before the call. Users never see this error itself, only as a `cause`. */
export class OverError extends Error {}

export function executionError(
  cause: unknown,
  attempts: ReadonlyArray<Promise<ExecutionStats>>,
): ExecutionError {
  return new ExecutionError(FAILED, attempts, { cause });
}

/** @param votes the error of each server, `undefined` where its reply is not known; empty after a success */
export function statsOf(clients: ReadonlySet<Client>, votes: readonly (Error | undefined)[]): ExecutionStats {
  const all = [...clients];
  const stats = {
    membershipSize: all.length,
    quorumSize: Math.floor(all.length / 2) + 1,
    votesFor: new Set<Client>(),
    votesAgainst: new Map<Client, Error>(),
  };
  const [only] = all;
  if (all.length === 1 && only !== undefined && votes.length === 0) stats.votesFor.add(only);
  if (votes.length === all.length)
    all.forEach((client, node) => {
      const vote = votes[node];
      if (vote !== undefined) stats.votesAgainst.set(client, vote);
    });
  return stats;
}

/** The error of each server, in the order of the clients. A single entry if Holdfast's error does not list them separately. */
export function votesOf(error: Error, resources: number): (Error | undefined)[] {
  if (error instanceof QuorumError)
    return error.votes.map(({ reason }) => reason && asVote(reason, resources));
  return [asVote(error, resources)];
}

function asVote(cause: Error, resources: number): Error {
  if ([AcquireTimeoutError, NotAdoptedError, OverError].some((kind) => cause instanceof kind))
    return new ResourceLockedError(applied(resources), { cause });
  return cause instanceof ClosedError ? new Error(CLOSED, { cause }) : cause;
}
