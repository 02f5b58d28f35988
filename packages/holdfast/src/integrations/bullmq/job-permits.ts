/**
 * The permits that one job needs: its lock, semaphore or `all()`, as a list of parts. They name the job's
 * lines. The process that has waited for them hands them to the worker that fetches the job, as a *pass*.
 */
import { hash } from 'node:crypto';
import type { Context } from '../../acquire/context.ts';
import { AcquireTimeoutError, NotAdoptedError } from '../../errors.ts';
import { detachedText } from '../../lease/detached.ts';
import { Lease } from '../../lease/lease.ts';
import { LeaseSet } from '../../lease/lease-set.ts';
import type { AcquireOptions, LeaseOptions } from '../../options/types.ts';
import { MAX_WAIT_MS, shown } from '../../options/values.ts';
import { adopt } from '../../primitives/adoption.ts';
import { gather } from '../../primitives/gathering.ts';
import { Lock } from '../../primitives/lock.ts';
import { LockSet } from '../../primitives/lock-set.ts';
import { narrowestFirst, type Part, partOf } from '../../primitives/lock-set-parts.ts';
import { Semaphore } from '../../primitives/semaphore.ts';
import { argumentError } from '../../util/argument-errors.ts';
import type { Line } from './lines.ts';
import { ParkingRecorder } from './parking-recorder.ts';

/** How long the leases of a pass wait for a free worker. */
export const PASS_MS = 5_000;
/** How long a job whose pass has expired waits in the worker's slot. */
const LATE_WAIT_MS = 10_000;
const MAX_WIDTH = 32;
/** No work runs under the leases of a wait, so their time limits begin only with the adoption. */
const WAIT: AcquireOptions = {
  maxOutageMs: Infinity,
  maxWaiters: Infinity,
  maxHoldMs: MAX_WAIT_MS,
  minHoldMs: 0,
  cooldownMs: 0,
};

export class JobPermits {
  /** The line of the whole lock, and then that of each part in `order` if there are several. */
  readonly lines: readonly [Line, ...Line[]];
  /** The names of the parts in `order`. */
  readonly names: readonly string[];
  private readonly lock: Lock | Semaphore | LockSet;
  private readonly context: Context;
  private readonly options: LeaseOptions;
  /** In the order of their keys, like the leases of a set. */
  private readonly parts: readonly Part[];
  /** The parts in the order in which `all()` acquires them. */
  private readonly order: readonly Part[];

  constructor(lock: unknown) {
    if (!(lock instanceof Lock || lock instanceof Semaphore || lock instanceof LockSet))
      throw argumentError(
        `locked: lockOf must return a lock, a semaphore or holdfast.all(), got ${shown(lock)}; a read-write lock is not supported`,
      );
    const { context, parts, options } = lock instanceof LockSet ? LockSet.partsOf(lock) : onlyPartOf(lock);
    for (const part of parts) part.assertPossible?.();
    this.lock = lock;
    this.context = context;
    this.options = options;
    this.parts = parts;
    this.order = parts.toSorted(narrowestFirst);
    this.names = this.order.map(({ name }) => name);
    // A part has a line for each limit, which decides the order. So no two jobs can wait for each other.
    const ofParts = parts.length > 1 ? this.order.map((part) => lineOf([part], part.limit())) : [];
    this.lines = [lineOf(parts), ...ofParts];
  }

  /** Aborts when the instance begins to shut down. */
  get closing(): AbortSignal {
    return this.context.session.closing;
  }

  /** Tells the tools that jobs of this queue wait for the parts, although they are not among the waiters. */
  recordParking(queueName: string): void {
    ParkingRecorder.of(this.context.session).add(queueName, this.names);
  }

  /** Reports all of a job's time in the lines as one wait. The requests that are made for it report none. */
  reportWait(name: string, waitedMs: number): void {
    this.context.session.events.emit('waited', () => ({ name, waitedMs, outcome: 'acquired' }));
  }

  /** Adopts the pass. Without one, or if the job's lock has changed, it tries once. */
  async take(pass: string): Promise<Lease | LeaseSet | undefined> {
    if (!pass.startsWith(this.lines[0][0])) return await this.lock.tryAcquire();
    const leases = (await this.adopt(pass)) ?? (await this.waitLate());
    return leases && (this.lock instanceof LockSet ? new LeaseSet(leases) : leases[0]);
  }

  /**
   * Waits like `all().acquire()`, among the other callers.
   * @param beforeWait is awaited before the wait for one of several parts. It gets the index of that part's
   *   line, and those of the earlier parts that come later by the server's limits, as under a throttle.
   */
  wait(
    signal: AbortSignal,
    beforeWait: (index: number, overtaken: number[]) => Promise<void>,
  ): Promise<LeaseSet> {
    const { order } = this;
    const inLine = (part: Part): Part => {
      const acquire: Part['acquire'] = async (options, hooks) => {
        const lease = await part.acquireIfFree(options);
        if (lease !== undefined) return lease;
        const earlier = order.slice(0, order.indexOf(part));
        const overtaken = earlier.flatMap((other, i) => (narrowestFirst(part, other) < 0 ? i + 1 : []));
        await beforeWait(earlier.length + 1, overtaken);
        return await part.acquire(options, hooks);
      };
      return { ...part, acquire };
    };
    return this.gather(order.length > 1 ? this.parts.map(inLine) : this.parts, { ...WAIT, signal }, Infinity);
  }

  /**
   * Turns the leases of `wait` into a pass: the name of the first line, and a detached lease for each part.
   * Unlike `lease.detach()`, it leaves all options to the adopter.
   */
  detach({ leases }: LeaseSet): string {
    const texts = leases.map((lease) => {
      const hold = Lease.holdOf(lease);
      const { kind, name, key } = hold.target;
      // No work has begun under it, so it is not measured as a hold.
      hold.postpone();
      hold.detach(PASS_MS);
      const terms = { ...lease.toJSON(), ttlMs: PASS_MS, cooldownMs: undefined };
      return detachedText({ ...terms, kind, name, key, lease: hold.value });
    });
    return [this.lines[0][0], ...texts].join('\n');
  }

  /** Frees the permits of a pass, unless a job has adopted them. */
  async withdraw(pass: string): Promise<void> {
    await releaseUnused((await this.adopt(pass)) ?? []);
  }

  private gather(parts: readonly Part[], options: AcquireOptions, waitMs: number): Promise<LeaseSet> {
    const { context } = this;
    const call = {
      context,
      parts,
      options: { ...this.options, ...options, waitMs },
      startedAt: context.session.clock.now(),
      waitMs,
      roundTripMs: 0,
      hadReply: false,
      ownLeases: true,
      runsFunction: false,
      isWaitingTry: waitMs < Infinity,
      reportsWait: true,
    };
    return gather(call, undefined);
  }

  /** Waits in the worker's slot. Parked again, a job that has missed its pass could miss every further one too. */
  private async waitLate(): Promise<readonly Lease[] | undefined> {
    const { closing } = this;
    try {
      return (await this.gather(this.parts, { signal: closing }, LATE_WAIT_MS)).leases;
    } catch (error) {
      if (!(closing.aborted || error instanceof AcquireTimeoutError)) throw error;
    }
  }

  /** Resolves with all leases of the pass, or with `undefined` if one of them has ended. */
  private async adopt(pass: string): Promise<Lease[] | undefined> {
    const [, ...texts] = pass.split('\n');
    const options = { ...this.options, waitMs: undefined };
    const adoptions = await Promise.allSettled(
      this.parts.map((part, i) => adopt(this.context, texts[i], part.settings, options)),
    );
    const leases = adoptions.flatMap((one) => (one.status === 'fulfilled' ? one.value : []));
    if (leases.length === this.parts.length) return leases;
    await releaseUnused(leases);
    for (const one of adoptions)
      if (one.status === 'rejected' && !(one.reason instanceof NotAdoptedError)) throw one.reason;
  }
}

function onlyPartOf(lock: Lock | Semaphore): ReturnType<typeof LockSet.partsOf> {
  const { context } = lock instanceof Lock ? Lock.partOf(lock) : Semaphore.partOf(lock, 1);
  return { context, parts: [partOf(lock, context, () => lock as Lock)], options: {} };
}

/** A line is as wide as the number of its jobs that can run together, once any pause is over. */
function lineOf(parts: readonly Part[], limit?: number): Line {
  const identity = JSON.stringify([limit, parts.map(({ key, permits }) => [key, permits])]);
  const width = parts.reduce((most, part) => Math.min(most, part.usualLimit() / part.permits), MAX_WIDTH);
  return [hash('sha1', identity, 'base64url'), Math.max(1, Math.floor(width))];
}

/** A provisional lease is free at once, even if it has a `minHoldMs`, and is not measured as a hold. */
export async function releaseUnused(leases: readonly Lease[]): Promise<void> {
  for (const lease of leases) Lease.holdOf(lease).postpone();
  await Promise.all(leases.map((lease) => lease[Symbol.asyncDispose]()));
}
