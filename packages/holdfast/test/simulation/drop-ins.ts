/** The workloads of the drop-ins. A holder counts for as long as its library tells it that it holds. */
import type { close } from '../../src/close.ts';
import type { Handle } from '../../src/integrations/drop-in/handle.ts';
import { LOCK_SCRIPTS } from '../../src/integrations/drop-in/plain.ts';
import type { serversOf } from '../../src/integrations/drop-in/servers.ts';
import type * as redisSemaphore from '../../src/integrations/redis-semaphore/index.ts';
import type * as redlock5 from '../../src/integrations/redlock/index.ts';
import type { Resources } from '../../src/integrations/redlock/resources.ts';
import type * as redlock4 from '../../src/integrations/redlock4/index.ts';

/** One process's copy of the drop-ins, and the internals with which a run observes and closes them. */
export interface DropIns {
  readonly redlock5: typeof redlock5;
  readonly redlock4: typeof redlock4;
  readonly redisSemaphore: typeof redisSemaphore;
  readonly serversOf: typeof serversOf;
  readonly Resources: typeof Resources;
  readonly close: typeof close;
}

/** What a drop-in tells its user about one hold. */
export interface Told {
  readonly key: string;
  /** Only for a semaphore. */
  readonly permits?: number;
  /** The value of the lease on the servers. */
  value(): string;
  remainingMs(): number;
  /** For a holder that relies on a signal or a callback: whether that has yet to report a loss. */
  isUnwarned?(): boolean;
}

/** Actions available to the user of a drop-in. */
export interface DropInStage {
  readonly dropIns: DropIns;
  readonly clients: readonly object[];
  readonly ttlMs: number;
  /** The pause between two attempts. */
  readonly retryMs: number;
  readonly random: () => number;
  /** Aborts after the run. A caller that still waits would otherwise use up its retries on a closed instance. */
  readonly ended: AbortSignal;
  /** Simulates work. */
  rest(): Promise<void>;
  /** Makes a request, and resolves with `undefined` if it fails in a way that its `waitMs` allows. */
  ask<T>(acquire: (waitMs: number) => Promise<T>): Promise<T | undefined>;
  /** Records a hold. Returns the function that ends it. */
  holds(told: Told): () => void;
  /** In a run with faults, delays the replies to this process. Returns whether it does. */
  delayReplies(ms: number): boolean;
  /** In a run with faults, sometimes flushes a script cache or cuts a connection. */
  disturb(): void;
}

/** A drop-in has no `Lease`, so its way makes the whole call, and reports what it is told. */
export interface DropInWay {
  call(stage: DropInStage): Promise<void>;
}

export const MUTEX_KEY = 'mutex:simulated';
export const SEMAPHORE_KEY = 'holdfast-semaphore:simulated';
export const PERMITS = 3;
/** The errors with which the drop-ins report a lock that is taken or lost. */
export const DROP_IN_FAILURE = /^(Execution|Lock|Timeout)Error$/;

const NAME = 'simulated';
/** `Date.now()` and the expiry of a key count whole milliseconds. */
const ROUNDING_MS = 2;

const pause = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));

/** Accepts the errors that the original would report too: a lost lock, or one of the client. */
function tolerate(error: Error): undefined {
  if (!DROP_IN_FAILURE.test(error.name) && !isClientError(error)) throw error;
}

export const isClientError = ({ message }: Error): boolean =>
  /^(Socket closed unexpectedly|The client is offline|READONLY|LOADING|MISCONF)/.test(message);

const retriesFor = ({ retryMs }: DropInStage, waitMs: number) => ({
  retryCount: Math.ceil(waitMs / retryMs),
  retryDelay: retryMs,
  retryJitter: retryMs / 2,
});

interface Extendable {
  readonly value: string;
  readonly expiration: number;
  extend(ttlMs: number): Promise<Extendable>;
}

/**
 * Works under a lock of redlock, and extends it without always waiting for the last extension. Resolves with
 * the lock to release.
 * @param givesUp whether a failed extension releases the lock before it rejects, as in redlock 4
 */
async function extending<L extends Extendable>(
  first: L,
  keys: readonly string[],
  stage: DropInStage,
  givesUp: boolean,
): Promise<L> {
  const { random, ttlMs } = stage;
  let latest = { lock: first, number: 0, expiration: first.expiration };
  /** As in the originals, an extension may shorten the lock as soon as it is called. */
  const unconfirmed = new Map<number, number>();
  const remainingMs = () => Math.min(latest.expiration, ...unconfirmed.values()) - Date.now();
  const values = first.value.split(' ');
  const ends = keys.map((key, i) => stage.holds({ key, value: () => values[i] ?? first.value, remainingMs }));
  const end = () => {
    for (const one of ends) one();
  };
  const extend = async (number: number, ms: number) => {
    unconfirmed.set(number, Date.now() + ms - ROUNDING_MS);
    const failed = (error: Error) => (stage.ended.aborted ? undefined : tolerate(error));
    const lock = (await latest.lock.extend(ms).catch(failed)) as L | undefined;
    if (lock === undefined || number < latest.number) return;
    latest = { lock, number, expiration: lock.expiration };
    for (const other of unconfirmed.keys()) if (other <= number) unconfirmed.delete(other);
  };
  if (givesUp) onGivingUp(stage, first, end);
  const lengthsDiffer = random() < 0.5;
  const extensions: Promise<void>[] = [];
  while (random() < 0.7) {
    if (random() < 0.3) stage.delayReplies(random() * Math.min(ttlMs / 2, 500));
    const ms = lengthsDiffer ? Math.ceil(ttlMs * (0.3 + 1.7 * random())) : ttlMs;
    extensions.push(extend(extensions.length + 1, ms));
    stage.disturb();
    const next = random();
    if (next < 0.3) await extensions.at(-1);
    else if (next < 0.8) await pause(random() * Math.min(ttlMs / 8, 20));
  }
  if (random() < 0.8) await Promise.all(extensions);
  await stage.rest();
  end();
  return latest.lock;
}

/** Calls `end` when the drop-in begins to release `lock`, which nothing in its API shows in time. */
function onGivingUp({ dropIns, clients }: DropInStage, lock: Extendable, end: () => void): void {
  const resources = new dropIns.Resources(dropIns.serversOf(clients), { scripts: LOCK_SCRIPTS }, [MUTEX_KEY]);
  const handle = resources.handleOf(lock);
  const release = handle.release.bind(handle);
  handle.release = () => {
    end();
    return release();
  };
}

const redlockOf = (stage: DropInStage) =>
  new stage.dropIns.redlock5.Redlock(
    stage.clients as redlock5.Client[],
    retriesFor(stage, 5 * stage.retryMs),
  ).on('error', () => stage.ended.throwIfAborted());

const acquiring = (...keys: string[]): DropInWay => ({
  call: async (stage) => {
    const redlock = redlockOf(stage);
    const queue = stage.random() < 0.9;
    const lock = await stage.ask((waitMs) =>
      redlock.acquire(keys, stage.ttlMs, { ...retriesFor(stage, waitMs), ...(waitMs < 100 && { queue }) }),
    );
    if (lock !== undefined) await (await extending(lock, keys, stage, false)).release().catch(tolerate);
  },
});

const using: DropInWay = {
  call: async (stage) => {
    const routine = async (signal: AbortSignal, context: redlock5.RedlockUsingContext) => {
      const end = stage.holds({
        key: MUTEX_KEY,
        value: () => context.lock.value,
        remainingMs: () => (signal.aborted ? 0 : context.lock.expiration - Date.now()),
        isUnwarned: () => !signal.aborted,
      });
      await work(stage);
      end();
    };
    // The wait ends when the routine begins, and the call goes on.
    const running = await stage.ask(
      (waitMs) =>
        new Promise<{ readonly done: Promise<void> }>((began, failed) => {
          const done: Promise<void> = redlockOf(stage).using(
            [MUTEX_KEY],
            stage.ttlMs,
            retriesFor(stage, waitMs),
            (signal, context) => {
              began({ done });
              return routine(signal, context);
            },
          );
          done.catch(failed);
        }),
    );
    await running?.done.catch(tolerate);
  },
};

const locking: DropInWay = {
  call: async (stage) => {
    const { dropIns, clients, ttlMs, ended } = stage;
    const lock = await stage.ask((waitMs) =>
      new dropIns.redlock4.Redlock(clients, retriesFor(stage, waitMs))
        .on('clientError', () => ended.throwIfAborted())
        .lock(MUTEX_KEY, ttlMs),
    );
    if (lock !== undefined) await (await extending(lock, [MUTEX_KEY], stage, true)).unlock().catch(tolerate);
  },
};

/** Works, and sometimes gets no replies for so long that the renewals fail. */
async function work(stage: DropInStage, chanceOfLoss = 0.1): Promise<void> {
  const { random, ttlMs } = stage;
  const ms = (1 + random() / 2) * ttlMs;
  if (ms < 20_000 && random() < chanceOfLoss && stage.delayReplies(ms)) await pause(ms);
  await stage.rest();
}

type AnyLock = redisSemaphore.Mutex | redisSemaphore.RedlockMutex;

interface Holding {
  readonly lock: AnyLock;
  readonly isLost: () => boolean;
  readonly end: () => void;
}

/** Acquires a mutex of redis-semaphore, or that many permits. */
async function take(
  stage: DropInStage,
  given: redisSemaphore.LockOptions,
  permits?: number,
): Promise<Holding | undefined> {
  let isLost = false;
  const onLockLost = () => {
    isLost = true;
  };
  const lock = await stage.ask(async (waitMs) => {
    const wait =
      waitMs === 0 ? { acquireAttemptsLimit: 1 } : { acquireTimeout: waitMs, retryInterval: stage.retryMs };
    const one = lockOf(stage, { ...given, ...wait, lockTimeout: stage.ttlMs, onLockLost }, permits);
    if (!given.acquiredExternally) return one.acquire(stage.ended).then(() => one);
    return (await one.tryAcquire().catch(tolerate)) ? one : undefined;
  });
  if (lock === undefined) return undefined;
  // The public API says only whether the lock is held, and not under which value or for how long.
  const [held] = Reflect.get(lock, '_held') as [{ readonly handle: Handle }];
  const end = stage.holds({
    ...(permits === undefined ? { key: MUTEX_KEY } : { key: SEMAPHORE_KEY, permits }),
    value: () => held.handle.value,
    remainingMs: () => (lock.isAcquired ? held.handle.expiresAt - performance.now() : 0),
    isUnwarned: () => !isLost,
  });
  return { lock, isLost: () => isLost, end };
}

function lockOf(stage: DropInStage, options: redisSemaphore.LockOptions, permits?: number): AnyLock {
  const { clients, dropIns } = stage;
  const library = dropIns.redisSemaphore;
  if (clients.length > 1) {
    if (permits === undefined) return new library.RedlockMutex(clients, NAME, options);
    if (permits === 1) return new library.RedlockSemaphore(clients, NAME, PERMITS, options);
    return new library.RedlockMultiSemaphore(clients, NAME, PERMITS, permits, options);
  }
  const client = clients[0] as object;
  if (permits === undefined) return new library.Mutex(client, NAME, options);
  if (permits === 1) return new library.Semaphore(client, NAME, PERMITS, options);
  return new library.MultiSemaphore(client, NAME, PERMITS, permits, options);
}

async function finish(holding: Holding | undefined): Promise<void> {
  holding?.end();
  await holding?.lock.release().catch(tolerate);
}

const anonymous = (permits?: number): DropInWay => ({
  call: async (stage) => {
    const holding = await take(stage, {}, permits);
    if (holding !== undefined) await work(stage);
    await finish(holding);
  },
});

/** Callers with the same identifier share a mutex, so each job has its own. */
const newJob = ({ random }: DropInStage) => ({ identifier: `job ${random()}` });

/** A job that is retried if it gets no lock, or loses it. The first run cleans up while the retry holds. */
const retried = (permits?: number): DropInWay => ({
  call: async (stage) => {
    const job = newJob(stage);
    const first = await take(stage, job, permits);
    if (first !== undefined) await work(stage, 0.5);
    if (first?.isLost() === false) return finish(first);
    const retry = await take(stage, job, permits);
    await finish(first);
    if (retry !== undefined) await stage.rest();
    await finish(retry);
  },
});

/** Another object takes the lock up by its identifier. That is safe only after an acquire that has succeeded. */
const passedOn = (permits?: number): DropInWay => ({
  call: async (stage) => {
    const job = newJob(stage);
    const first = await take(stage, job, permits);
    if (first === undefined) return;
    await stage.rest();
    first.lock.stopRefresh();
    first.end();
    const second = await take(stage, { ...job, acquiredExternally: true }, permits);
    if (second !== undefined) await work(stage);
    await finish(second ?? first);
  },
});

export const REDLOCK_WAYS = [acquiring(MUTEX_KEY), acquiring(MUTEX_KEY, 'other'), using, locking, locking];
export const MUTEX_WAYS = [anonymous(), retried(), retried(), passedOn()];
export const SEMAPHORE_WAYS = [anonymous(1), anonymous(2), retried(1), passedOn(2)];
