/**
 * Several locks and semaphores, all or none. One script acquires free plain locks on one server (in a Cluster: in one slot). If the parts are
 * of other kinds, or one is taken, they are acquired one after the other, each with a wait in its own queue. All callers use the same order,
 * so two that want the same parts cannot block each other. If one part cannot be had, those already acquired are released, the last first.
 */

import { tryOnce } from '../acquire/acquire.ts';
import type { Context } from '../acquire/context.ts';
import { ANSWER_GRACE_MS } from '../acquire/waiter.ts';
import {
  AcquireTimeoutError,
  argumentError,
  longScriptText,
  quote,
  rangeError,
  WrongTypeError,
} from '../errors.ts';
import { heldByCaller } from '../lease/held-by-caller.ts';
import { Hold } from '../lease/hold.ts';
import { Lease } from '../lease/lease.ts';
import { LeaseSet } from '../lease/lease-set.ts';
import { checkFunction, runUnder } from '../lease/use.ts';
import {
  type AcquireOptions,
  checkAcquireOptions,
  checkPartOptions,
  type HeldLease,
  type LeaseOptions,
  type LeaseSettings,
  withLeaseOptions,
} from '../options.ts';
import type { Granted } from '../protocol/grant.ts';
import { firstOf } from '../util/abort.ts';
import { pause } from '../util/deadline.ts';
import { Lock, type LockPart } from './lock.ts';
import { Semaphore } from './semaphore.ts';

/** What `holdfast.all()` takes: a lock, its name, or a semaphore with how many permits (default 1). */
export type AllPart =
  | string
  | Lock
  | Semaphore
  | { readonly semaphore: Semaphore; readonly permits?: number | undefined };

/** The name of a lock that somebody else holds. */
interface Taken {
  readonly taken: string;
}

interface Part {
  readonly name: string;
  /** Its main key on the server. Unique, and what the parts are sorted by. */
  readonly key: string;
  readonly lock: LockPart | undefined;
  /** @throws RangeError if it wants more permits than the semaphore has */
  assertPossible?(): void;
  acquire(options: AcquireOptions): Promise<Lease>;
  tryAcquire(options: AcquireOptions): Promise<Lease | undefined>;
}

export class LockSet {
  /** In the order in which they are acquired. */
  readonly names: readonly string[];
  readonly #context: Context;
  readonly #parts: readonly Part[];
  readonly #options: LeaseOptions;
  readonly #settings: LeaseSettings;
  /** `lock` if all parts are locks: then `ttlMs` may be longer than a day. */
  readonly #kind: 'lock' | undefined;

  /** @internal */
  constructor(
    context: Context,
    given: readonly AllPart[],
    lockOf: (name: string) => Lock,
    options: LeaseOptions | undefined,
    defaults: LeaseSettings,
  ) {
    this.#options = options ?? {};
    this.#context = context;
    if (given.length > MOST_PARTS)
      throw rangeError(
        `all(): expected at most ${MOST_PARTS} names, locks and semaphores, got ${given.length}; take one lock for the whole, or a part at a time`,
      );
    this.#parts = inOrder(given.map((one) => partOf(one, context, lockOf)));
    this.#kind = this.#parts.every(({ lock }) => lock !== undefined) ? 'lock' : undefined;
    this.#settings = withLeaseOptions(defaults, options, this.#kind);
    this.names = this.#parts.map(({ name }) => name);
  }

  /**
   * Waits up to `waitMs` (default 10,000) for all of them together, in arrival order for each. One round trip for free plain locks (in a
   * Cluster only if they share a slot), else one for each. Rejects as `Lock.acquire` does, and with `LeaseLostError` if one of them was lost
   * while it waited for another. After a rejection it holds none.
   */
  async acquire(options?: AcquireOptions): Promise<LeaseSet> {
    const all = this.#with(options);
    const { clock } = this.#context.session;
    const startedAt = clock.now();
    const atOnce = await this.#atOnce(all);
    if (atOnce instanceof LeaseSet) return atOnce;
    const waitMs = all.waitMs ?? this.#settings.waitMs;
    if (atOnce === undefined || waitMs > 0) return await this.#oneByOne(all, startedAt, waitMs);
    throw new AcquireTimeoutError({ kind: 'lock', name: atOnce.taken }, clock.now() - startedAt);
  }

  /** Does not wait: resolves with all of them, or with `undefined` if one is taken; then it holds none. Round trips as for `acquire`. */
  async tryAcquire(options?: AcquireOptions): Promise<LeaseSet | undefined> {
    const all = this.#with(options);
    const atOnce = await this.#atOnce(all);
    if (atOnce instanceof LeaseSet) return atOnce;
    return atOnce === undefined ? await this.#tryEach(all) : undefined;
  }

  /**
   * Acquires all, runs `fn`, and releases all however `fn` ends. Rejects with `fn`'s error if it has one, and otherwise with a
   * `LeaseLostError` if one of the leases was lost before `fn` settled. Watch `leases.signal` in `fn`.
   */
  async use<T>(fn: (leases: LeaseSet) => T | PromiseLike<T>, options?: AcquireOptions): Promise<T> {
    checkFunction(fn);
    return await runUnder(await this.acquire(options), fn);
  }

  #with(options: AcquireOptions | undefined): AcquireOptions {
    checkAcquireOptions(options);
    withLeaseOptions(this.#settings, options, this.#kind);
    options?.signal?.throwIfAborted();
    heldByCaller(this.#context.session, options?.within);
    for (const part of this.#parts) part.assertPossible?.();
    const said = Object.entries(options ?? {}).filter(([, value]) => value !== undefined);
    return { ...this.#options, ...Object.fromEntries(said) };
  }

  /**
   * Tries to acquire all with one script. Resolves with the leases, or with one lock that is taken; `undefined` if they have to be acquired
   * one by one.
   */
  async #atOnce(options: AcquireOptions, parts = this.#parts): Promise<LeaseSet | Taken | undefined> {
    const { session, waiters, heartbeat } = this.#context;
    const plain = parts.flatMap(({ lock }) => lock ?? []);
    const stored = plain.flatMap((one) => (one.plain ? one.stored : []));
    const each = plain.map(({ settings }) => withLeaseOptions(settings, options, 'lock'));
    const [settings] = each;
    if (settings === undefined || stored.length < parts.length || stored.length === 1) return undefined;
    const alike = each.every(
      ({ ttlMs, maxHoldMs, minHoldMs }) =>
        ttlMs === settings.ttlMs && maxHoldMs === settings.maxHoldMs && minHoldMs === 0,
    );
    const target = alike ? session.store.together?.(stored) : undefined;
    if (target === undefined) return undefined;
    const within = heldByCaller(session, options.within);
    session.assertOpen(target, within);
    heartbeat.renew();
    if (stored.length > MANY_PARTS)
      session.events.warn('HOLDFAST_LONG_SCRIPT', longScriptText(`all() of ${stored.length} locks`));
    const lease = (granted: Granted) =>
      new LeaseSet(
        plain.map((one, i) => new Lease(new Hold(session, one.stored, granted, each[i] ?? settings))),
      );
    const wanted = { session, waiters, target, settings, signal: options.signal, within, lease };
    const leases = await tryOnce(wanted).catch((error: unknown) => {
      // One of the keys is no lock. Acquiring them one by one finds out which, and rejects with its name.
      if (!(error instanceof WrongTypeError)) throw error;
    });
    return leases ?? (target.taken === undefined ? undefined : { taken: target.taken });
  }

  async #oneByOne(options: AcquireOptions, startedAt: number, waitMs: number): Promise<LeaseSet> {
    const { clock } = this.#context.session;
    const left = () => Math.max(0, Math.ceil(startedAt + waitMs - clock.now()));
    const next = (part: Part, more: NextPartOptions) => part.acquire({ ...options, ...more, waitMs: left() });
    return this.#allOrNone(options, next, startedAt + waitMs + ANSWER_GRACE_MS).catch((error: unknown) => {
      if (!(error instanceof AcquireTimeoutError) || error === options.signal?.reason) throw error;
      const busy = this.#parts.find(({ name }) => name === error.lockName);
      const kind = busy?.lock === undefined ? 'semaphore' : 'lock';
      throw new AcquireTimeoutError({ kind, name: busy?.name ?? '' }, clock.now() - startedAt);
    }) as Promise<LeaseSet>;
  }

  /** First tries all plain locks in one step, then the other parts. Nobody waits here, so the common order is not needed. */
  async #tryEach(options: AcquireOptions): Promise<LeaseSet | undefined> {
    const plain = this.#parts.filter(({ lock }) => lock?.plain);
    const first = plain.length < this.#parts.length ? await this.#atOnce(options, plain) : undefined;
    if (first !== undefined && !(first instanceof LeaseSet)) return undefined;
    const next = (part: Part, more: NextPartOptions) => part.tryAcquire({ ...options, ...more });
    return await this.#allOrNone(options, next, Number.POSITIVE_INFINITY, first?.leases);
  }

  async #allOrNone(
    options: AcquireOptions,
    next: (part: Part, more: NextPartOptions) => Promise<Lease | undefined>,
    endsAt = Number.POSITIVE_INFINITY,
    first: readonly Lease[] = [],
  ): Promise<LeaseSet | undefined> {
    const held = [...first];
    const known = new Map(first.map((lease) => [lease.name, lease]));
    const timeoutMs = () => Math.min(ANSWER_GRACE_MS, endsAt - this.#context.session.clock.now());
    try {
      for (const part of this.#parts) {
        if (known.has(part.name)) continue;
        const lease = await together(options, held, (more) => next(part, more));
        if (lease === undefined) return void (await giveBack(held, timeoutMs()));
        held.push(lease);
        known.set(part.name, lease);
      }
      return new LeaseSet(this.names.flatMap((name) => known.get(name) ?? []));
    } catch (error) {
      await giveBack(held, timeoutMs());
      throw error;
    }
  }
}

/** Tell the acquire of the next part which leases are held already, and end its wait when one of them is lost. */
type NextPartOptions = Pick<AcquireOptions, 'within' | 'signal'>;

/** The next part is acquired within the leases that are `held` already, for finding deadlocks. Its wait ends as soon as one of them is lost. */
async function together<T>(
  { signal, within = [] }: AcquireOptions,
  held: readonly Lease[],
  next: (more: NextPartOptions) => Promise<T>,
): Promise<T> {
  if (held.length === 0) return await next({ signal, within });
  const first = firstOf([...(signal ? [signal] : []), ...held.map((lease) => lease.signal)]);
  const around: readonly HeldLease[] = [within].flat();
  try {
    return await next({ within: [...around, ...held], signal: first.signal });
  } finally {
    first.forget();
  }
}

/**
 * Releases all in one turn of the event loop, the last first. Waits for the answers up to `timeoutMs`; after that the releases go on in
 * the background.
 */
async function giveBack(held: readonly Lease[], timeoutMs: number): Promise<void> {
  for (const lease of held) Lease.holdOf(lease).unused();
  const given = new AbortController();
  const giving = Promise.all(held.toReversed().map((lease) => lease[Symbol.asyncDispose]()));
  await Promise.race([giving.finally(() => given.abort()), pause(timeoutMs, given.signal)]);
}

/** One script acquires them all, and the server does nothing else in the meantime. */
const MOST_PARTS = 60_000;
/** Acquiring so many takes the server about 20 ms. */
const MANY_PARTS = 10_000;

function inOrder(parts: readonly Part[]): Part[] {
  if (parts.length === 0)
    throw argumentError('all(): expected at least one lock, name or semaphore, got an empty list');
  const byKey = new Map<string, Part>();
  for (const part of parts) {
    const twin = byKey.get(part.key);
    if (twin !== undefined && (twin.lock === undefined || part.lock === undefined))
      throw argumentError(
        `all(): ${quote(part.name)} is there twice; say how many permits of it with { semaphore, permits }`,
      );
    byKey.set(part.key, twin ?? part);
  }
  return [...byKey.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
}

function partOf(one: AllPart, context: Context, lockOf: (name: string) => Lock): Part {
  if (typeof one === 'string') return partOf(lockOf(one), context, lockOf);
  if (one instanceof Lock) return lockPart(one, context);
  if (one instanceof Semaphore) return semaphorePart(one, 1, context);
  if (typeof one === 'object' && one !== null && one.semaphore instanceof Semaphore) {
    checkPartOptions(one);
    return semaphorePart(one.semaphore, one.permits ?? 1, context);
  }
  throw argumentError(
    'all(): expected a list of names, locks, semaphores, or { semaphore, permits } of this Holdfast instance',
  );
}

function lockPart(lock: Lock, context: Context): Part {
  const part = Lock.partOf(lock);
  assertOurs(part.context, context, lock.name);
  return {
    name: lock.name,
    key: part.stored.key,
    lock: part,
    acquire: (options) => lock.acquire(options),
    tryAcquire: (options) => lock.tryAcquire(options),
  };
}

function semaphorePart(semaphore: Semaphore, permits: number, context: Context): Part {
  const part = Semaphore.partOf(semaphore, permits);
  assertOurs(part.context, context, semaphore.name);
  return {
    name: semaphore.name,
    key: part.key,
    lock: undefined,
    assertPossible: part.assertPossible,
    acquire: (options) => semaphore.acquire({ ...options, permits }),
    tryAcquire: (options) => semaphore.tryAcquire({ ...options, permits }),
  };
}

function assertOurs(theirs: Context, ours: Context, name: string): void {
  if (theirs !== ours)
    throw argumentError(`all(): ${quote(name)} belongs to another Holdfast context; make it with this one`);
}
