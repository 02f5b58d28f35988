/** The callers of one instance that share one result. They cost the server as much as a single caller. */
import type { AsyncResource } from 'node:async_hooks';
import type { Context } from '../acquire/context.ts';
import { explainShortWait } from '../acquire/failed-attempt.ts';
import { watchForDeadlock } from '../deadlock/deadlock-watch.ts';
import { AcquireTimeoutError, ClosedError } from '../errors.ts';
import { isTemporary } from '../failure.ts';
import type { Hold } from '../lease/hold.ts';
import { Lease } from '../lease/lease.ts';
import { runUnder } from '../lease/use.ts';
import { type AcquireOptions, type LeaseSettings, MAX_WAIT_MS } from '../options.ts';
import type { StoredLock, StoredResult } from '../store/store.ts';
import { onAbort } from '../util/abort.ts';
import type { Resolvers } from '../util/resolvers.ts';
import { type Codec, encode } from './codec.ts';
import { ResultOrLease, type Shared } from './result-or-lease.ts';

/** How long the server has a result for processes that are slow to fetch it. One that misses it runs the function again. */
const MIN_RESULT_TTL_MS = 10_000;
/** Each lease of a watched caller costs a few commands, which must not grow with the callers. */
const MAX_WATCHED = 100;

export interface Caller {
  readonly fn: (lease: Lease) => unknown;
  readonly codec: Codec<unknown>;
  readonly keepMs: number;
  readonly settings: LeaseSettings;
  readonly within: AcquireOptions['within'];
  /** The leases that it held when it called. */
  readonly holds: readonly Hold[];
  readonly startedAt: number;
  readonly scope: AsyncResource;
  readonly payload: Resolvers<string>;
  flight?: Flight;
  timer?: NodeJS.Timeout;
  /** Ends its deadlock watch. */
  unwatch?: (() => void) | undefined;
}

type Outcome = Shared | { readonly error: unknown; readonly until: number };

export class Flight {
  private readonly callers = new Set<Caller>();
  private readonly waiting: ResultOrLease;
  private state: 'new' | 'requesting' | 'queued' | 'running' | 'ended' = 'new';
  private watched = 0;
  /** Of the local run, while it is being published and released. */
  private outcome: Outcome | undefined;

  /** @param ended gets the callers that need another flight */
  constructor(
    private readonly context: Context,
    private readonly lock: StoredLock,
    private readonly result: StoredResult,
    private readonly ended: (remaining: readonly Caller[]) => void,
  ) {
    this.waiting = new ResultOrLease(context, lock, result, () => {
      if (this.state === 'requesting') this.becomeBusy('queued');
    });
  }

  join(caller: Caller): void {
    caller.flight = this;
    this.callers.add(caller);
    if (this.state === 'new') void caller.scope.runInAsyncScope(() => this.start(caller));
    else if (this.state !== 'requesting') this.waitForRun(caller);
  }

  /** A run goes on without callers, but none starts without one. */
  leave(caller: Caller, error: unknown): void {
    if (!this.callers.delete(caller)) return;
    unwatch(caller);
    caller.payload.reject(error);
    if (this.callers.size > 0 || this.state === 'running') return;
    this.waiting.cancel();
    this.end(() => true);
  }

  timeOut(caller: Caller): void {
    if (this.outcome !== undefined && caller.startedAt <= this.outcome.until) {
      this.settle(this.outcome);
      return;
    }
    const now = this.context.session.clock.now();
    const waitedMs = now - caller.startedAt;
    const obstacles = this.waiting.request?.obstacles;
    const error = obstacles?.timeoutError(this.lock, now, waitedMs, this.state !== 'requesting');
    const blocked = this.state === 'running' ? undefined : obstacles?.why;
    const why = blocked ?? 'the run is still in progress; raise waitMs, or retry later';
    const isRunning = this.state === 'running' || error instanceof AcquireTimeoutError;
    if (this.state === 'requesting')
      explainShortWait(error, caller.settings, this.context.session.commandTimeoutMs);
    this.leave(caller, isRunning ? new AcquireTimeoutError(this.lock, waitedMs, why) : error);
  }

  private async start({ settings, within, holds }: Caller): Promise<void> {
    this.state = 'requesting';
    // Each caller has its own deadline.
    const waitMs = Math.max(settings.waitMs, MAX_WAIT_MS);
    try {
      const found = await this.waiting.wait({ ...settings, waitMs }, within);
      const [runner] = this.callers;
      if (!(found instanceof Lease)) this.settle(found);
      else if (runner === undefined) await found[Symbol.asyncDispose]();
      else await runner.scope.runInAsyncScope(() => this.run(runner, found));
    } catch (error) {
      this.end(({ settings: own, holds: ownHolds, payload }) => {
        // A drain admits only callers that hold something.
        if (error instanceof ClosedError && holds.length === 0 && ownHolds.length > 0) return false;
        const waitsLonger = own.waitMs > waitMs || own.maxOutageMs > settings.maxOutageMs;
        if (waitsLonger && isTemporary(error)) return false;
        payload.reject(error);
        return true;
      });
    }
  }

  private becomeBusy(state: 'queued' | 'running', runner?: Caller): void {
    this.state = state;
    for (const caller of this.callers) {
      if (caller !== runner) this.waitForRun(caller);
      else {
        unwatch(caller);
        if (caller.settings.waitMs === 0) clearTimeout(caller.timer);
      }
    }
  }

  /** Callers with a `waitMs` of 0 only wait for a run of their own. Each of the others can deadlock through its own leases. */
  private waitForRun(caller: Caller): void {
    if (caller.settings.waitMs === 0) this.timeOut(caller);
    else if (caller.unwatch === undefined && this.watched < MAX_WATCHED) {
      const within = caller.holds.filter((hold) => hold.isHeld);
      const waiting = { session: this.context.session, target: this.lock, within, details: {} };
      caller.unwatch = watchForDeadlock(waiting, (error) => this.leave(caller, error));
      if (caller.unwatch !== undefined) this.watched++;
    }
  }

  private async run(runner: Caller, lease: Lease): Promise<void> {
    const { clock } = this.context.session;
    this.becomeBusy('running', runner);
    // A function that ignores its signal must not block this name.
    const forget = onAbort(lease.signal, () =>
      this.settle(this.outcome ?? { error: lease.lost, until: Infinity }),
    );
    await runUnder(
      () => lease,
      async () => {
        try {
          const payload = await encode(this.lock, runner.codec, await runner.fn(lease));
          lease.signal.throwIfAborted();
          await this.publish(runner, lease, { payload, until: clock.now() + runner.keepMs });
        } catch (error) {
          this.outcome = { error, until: clock.now() };
        }
      },
    );
    forget();
    if (this.outcome !== undefined) this.settle(this.outcome);
  }

  /** The work may be impossible to repeat. So the local callers get its result unless the server says that the lease was lost. */
  private async publish({ keepMs, settings }: Caller, lease: Lease, shared: Shared): Promise<void> {
    const { clock, events, commandTimeoutMs } = this.context.session;
    const result = { payload: shared.payload, keepMs, ttlMs: Math.max(keepMs, MIN_RESULT_TTL_MS) };
    const deadlineAt = clock.now() + Math.min(commandTimeoutMs, settings.maxOutageMs);
    this.outcome = shared;
    try {
      if (await this.result.publish(lease.holderId, result, { deadlineAt })) return;
    } catch (error) {
      const message = `a singleFlight result could not be published, so other processes may run it again: ${(error as Error).message}`;
      events.warn('HOLDFAST_RESULT_NOT_SHARED', message, this.lock.key);
      this.settle(shared);
      return;
    }
    this.outcome = undefined;
    throw Lease.holdOf(lease).refused('lost');
  }

  private settle(outcome: Outcome): void {
    this.end(({ startedAt, payload }) => {
      if (startedAt > outcome.until) return false;
      if ('error' in outcome) payload.reject(outcome.error);
      else payload.resolve(outcome.payload);
      return true;
    });
  }

  /** @param settles settles a caller, or returns `false` if it needs another flight */
  private end(settles: (caller: Caller) => boolean): void {
    if (this.state === 'ended') return;
    this.state = 'ended';
    for (const caller of this.callers) unwatch(caller);
    const remaining = [...this.callers].filter((caller) => !settles(caller));
    this.callers.clear();
    this.ended(remaining);
  }
}

function unwatch(caller: Caller): void {
  caller.unwatch?.();
  caller.unwatch = undefined;
}
