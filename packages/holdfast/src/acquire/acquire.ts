/** How a lease is acquired: one question to the server, and a wait in the server's queue if others are in the way. */
import { DeadlockWatch } from '../deadlock/deadlock-watch.ts';
import { AcquireTimeoutError, ClosedError, DeadlockError } from '../errors.ts';
import type { HoldfastEvents } from '../events.ts';
import type { Hold } from '../lease/hold.ts';
import type { LeaseSettings } from '../options.ts';
import type { Granted } from '../protocol/grant.ts';
import { newHolderId } from '../protocol/holder-id.ts';
import { leaseToCover } from '../protocol/validity.ts';
import type { Session } from '../session/session.ts';
import type { Acquirable } from '../store/store.ts';
import type { Line } from './cohort/queue.ts';
import { Round } from './cohort/shared-lease.ts';
import { confirmed } from './replication.ts';
import { Waiter, type WaitRequest } from './waiter.ts';
import type { Waiters } from './waiters.ts';

type WaitOutcome = HoldfastEvents['waited']['outcome'];

export interface Wanted<L> {
  readonly session: Session;
  readonly waiters: Waiters;
  readonly target: Acquirable;
  readonly settings: LeaseSettings;
  readonly signal: AbortSignal | undefined;
  /** The leases that the caller holds already. */
  readonly within: readonly Hold[];
  /** For an upgrade: the one of them that it would change. */
  readonly changes?: Hold;
  /** The beginning of the holderId, if the caller has chosen an identifier. */
  readonly identity?: string | undefined;
  /** The lease needs a value of its own on the server, so it cannot be shared by several callers of this process. */
  readonly ownLease?: boolean;
  /** Makes the user's lease from a grant. */
  readonly lease: (granted: Granted, target?: Acquirable) => L;
}

/** Resolves with the lease, or with `undefined` if others are in the way. */
export async function tryOnce<L>(wanted: Wanted<L>): Promise<L | undefined> {
  const { session } = wanted;
  const waiter = new Waiter(session, requestOf(wanted, session.commandTimeoutMs));
  const grant = await waiter.begin(false, false);
  return grant && leaseOf(wanted, waiter, grant);
}

/** Resolves with the lease, after a wait of up to `waitMs` in arrival order. */
export async function acquire<L>(wanted: Wanted<L>): Promise<L> {
  const { settings, waiters, target } = wanted;
  if (settings.waitMs === 0) return await withoutWait(wanted);
  const contended = waiters.expectsWaiting(target);
  // A waiter of this process that is granted the lock in this turn goes first.
  if (contended) await nextTick();
  const line = takesTurns(wanted) ? waiters.turns.lineOf(target) : undefined;
  const waiter = waiters.enter(requestOf(wanted, settings.waitMs, line));
  if (line?.asks(waiter) === false) return await waited(wanted, waiter);
  // With several servers, joining all their queues costs more than first asking whether the lock is free.
  const begun = waiter.begin(contended || !target.manyQueues, contended);
  // Behind other waiters of this process, this acquire counts as a wait from its beginning.
  if (contended) begun.catch((error) => tell(wanted, waiter, endedBy(error, wanted.signal)));
  const grant = await begun;
  if (contended && grant !== undefined) tell(wanted, waiter, 'acquired');
  return grant === undefined ? await waited(wanted, waiter) : await leaseOf(wanted, waiter, grant);
}

async function withoutWait<L>(wanted: Wanted<L>): Promise<L> {
  const { clock } = wanted.session;
  const startedAt = clock.now();
  const lease = await tryOnce(wanted);
  if (lease === undefined) throw new AcquireTimeoutError(wanted.target, clock.now() - startedAt);
  return lease;
}

/** Whether callers of this process may share one lease on the server. They may not if it has an identifier, a place that cools down, or no renewals, nor with several servers. */
function takesTurns<L>({ settings, target, identity, ownLease }: Wanted<L>): boolean {
  const mayShare = settings.localTurns && settings.renew && identity === undefined && !ownLease;
  return mayShare && target.reserve !== undefined;
}

/** Node's own function, even if a user's test has replaced it by a fake. */
const { nextTick: onNextTick } = process;
const nextTick = (): Promise<void> => new Promise((resolve) => onNextTick(resolve));

function requestOf<L>(
  { session, target, settings, signal, within, identity }: Wanted<L>,
  timeoutMs: number,
  line?: Line,
): WaitRequest {
  // The ttl in the holderId tells others when a renewal is overdue. That would be wrong for a hold that ends by `maxHoldMs`, or has an interval of its own.
  const renewed = settings.renew && (settings.maxHoldMs ?? settings.renewEveryMs) === undefined;
  const holderId = newHolderId(session.clientId, renewed ? settings.ttlMs : undefined, identity);
  // The server's side of the lease never outlives `maxHoldMs`.
  const ttlMs = Math.min(settings.ttlMs, leaseToCover(settings.maxHoldMs ?? settings.ttlMs));
  const passesOn = settings.localTurns && line === undefined;
  return { target, holderId, ttlMs, timeoutMs, signal, within, passesOn, line };
}

async function waited<L>(wanted: Wanted<L>, waiter: Waiter): Promise<L> {
  const { waiters, signal } = wanted;
  const watch = watchOf(wanted, waiter);
  try {
    const grant = await waiters.wait(waiter, [signal, watch?.signal]);
    tell(wanted, waiter, 'acquired');
    return await leaseOf(wanted, waiter, grant);
  } catch (error) {
    tell(wanted, waiter, endedBy(error, signal));
    throw error;
  } finally {
    watch?.end();
  }
}

function tell<L>({ session, target }: Wanted<L>, { waitedMs }: Waiter, outcome: WaitOutcome): void {
  session.events.emit('waited', () => ({ name: target.name, waitedMs, outcome }));
}

/** Only a caller that holds something can be part of a deadlock, since others may wait for it. */
function watchOf<L>(
  { session, target: subject, within: holds, changes }: Wanted<L>,
  { holderId }: Waiter,
): DeadlockWatch | undefined {
  return holds.length === 0 ? undefined : new DeadlockWatch({ session, subject, holderId, holds, changes });
}

function endedBy(error: unknown, signal: AbortSignal | undefined): WaitOutcome {
  if (error instanceof AcquireTimeoutError) return 'timeout';
  if (error instanceof DeadlockError) return 'deadlock';
  return signal?.aborted ? 'aborted' : 'failed';
}

/** Returns the lease without a promise if nothing has to confirm the grant, which saves a turn of the microtask queue. */
function leaseOf<L>(wanted: Wanted<L>, waiter: Waiter, grant: Granted): L | Promise<L> {
  const { session, target, signal } = wanted;
  const isConfirmed = session.store.minReplicas === 0 && session.store.doubt === undefined;
  if (isConfirmed || waiter.round !== undefined) return leaseNow(wanted, waiter, grant);
  const { ttlMs, line } = waiter.request;
  return confirmed({ session, target, signal, ttlMs }, grant).then(
    (one) => leaseNow(wanted, waiter, one),
    (error) => {
      line?.ended();
      throw error;
    },
  );
}

function leaseNow<L>(wanted: Wanted<L>, waiter: Waiter, grant: Granted): L {
  const { session, target, settings, within } = wanted;
  const { line, ttlMs: leaseMs } = waiter.request;
  if (!session.admits(within)) {
    line?.ended();
    throw closedMeanwhile(wanted, grant);
  }
  grant.waitedMs = waiter.waitedMs;
  const round = waiter.round ?? (line && new Round(session, target, line, grant, leaseMs));
  const lease = wanted.lease(grant, round);
  if (waiter.round === undefined) round?.begun();
  const { fencingToken } = grant.turn ?? grant;
  const { handedOff } = grant;
  const { ttlMs } = settings;
  for (const name of target.names ?? [target.name])
    session.events.emit('acquired', () => ({
      name,
      fencingToken,
      ttlMs,
      tookMs: waiter.waitedMs,
      handedOff,
    }));
  return lease;
}

/** For a grant that came after `close()` had ended all leases. */
function closedMeanwhile<L>(
  { session, target }: Wanted<L>,
  { holderId, fencingToken }: Granted,
): ClosedError {
  void session.undo(target, `${holderId}:${fencingToken}`);
  return new ClosedError('this Holdfast instance was closed meanwhile', target);
}
