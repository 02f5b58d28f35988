/**
 * One caller's loop: acquire, write to the resource, hold, write again, release. It does not check that it
 * still holds the lock, except just before it deliberately blocks the event loop. Starts are recorded late
 * and ends early, so a recorded hold is never longer than the real one.
 */
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import type { Version } from '../builds.ts';
import { defaultCooldownMs, stopMsOf } from '../cooldown.ts';
import type { Random } from '../random.ts';
import type { Record } from './journal.ts';
import { isOwnTimeout, SHORT_MS } from './own-timeout.ts';
import type { Pending } from './pending.ts';
import type { Resource } from './resource.ts';
import type { AcquireMode, Patience, WorkerSettings } from './settings.ts';
import type { Hold, Lockable } from './subject.ts';
import { validUntil } from './valid-until.ts';
import { whenLost } from './when-lost.ts';

interface Held {
  readonly name: string;
  readonly hold: Hold;
}

export interface Caller {
  readonly settings: WorkerSettings;
  readonly version: Version;
  readonly lockable: Lockable;
  readonly resource: Resource;
  readonly record: Record;
  readonly pending: Pending;
  readonly random: Random;
  /**
   * The holds of this process by id. The events of the instance name a lease by its name and token, which
   * several leases of a semaphore over a quorum share.
   */
  readonly held: Map<string, Held>;
  readonly nextId: () => string;
  readonly ping: () => Promise<unknown>;
  readonly shutdown: AbortSignal;
  readonly ending: () => boolean;
  /** True once the process has waited, and so is subscribed. */
  subscribed: boolean;
}

export const COMMAND_TIMEOUT_MS = 1_000;
/**
 * How long after its deadline a call may settle: the time a healthy server takes to reply to it and to its
 * undo.
 */
const REPLY_GRACE_MS = 100;
/** For how many ttls a holder is blocked, beside the cooldown. By then, another caller has got the lock and has written. */
const BLOCK_TTLS = 1.6;
/** The longest delay that a timer supports. */
const ENDLESS_MS = 2 ** 31 - 1;

/** @param index counts the callers of this process */
export async function runCaller(caller: Caller, index: number): Promise<void> {
  const { names, callers, crowdMs, inStep } = caller.settings;
  while (!caller.ending()) {
    const turn = inStep ? (await nextMove(crowdMs)) * callers + index : turnOf(caller, index);
    await callOnce(caller, names[turn % names.length] as string);
  }
}

/** All processes share the monotonic clock. */
const sharedMs = (): number => Number(process.hrtime.bigint()) / 1e6;

/** Resolves with the number of the crowd's next move, when that is due. */
async function nextMove(crowdMs: number): Promise<number> {
  const move = Math.floor(sharedMs() / crowdMs) + 1;
  await sleep(Math.max(0, move * crowdMs - sharedMs()));
  return move;
}

function turnOf({ settings: { names, pinned, crowdMs }, random }: Caller, index: number): number {
  if (pinned) return index;
  return crowdMs === 0 ? random.below(names.length) : Math.floor(sharedMs() / crowdMs);
}

/** @param patience is set for a caller of a spike */
export async function callOnce(caller: Caller, name: string, patience?: Patience): Promise<void> {
  const { random, record } = caller;
  const id = caller.nextId();
  const permits = permitsOf(caller);
  const hold = await (patience === undefined
    ? acquire(caller, { id, name, permits, limit: limitOf(caller) })
    : acquireImpatiently(caller, { id, name, permits }, patience));
  if (hold === undefined) return sleep(random.below(5));
  caller.held.set(id, { name, hold });
  await work(caller, { id, name, permits }, hold);
  record('release', { id });
  const outcome = await release(caller, hold);
  caller.held.delete(id);
  record('released', { id, outcome });
}

function permitsOf({ settings: { subject }, random }: Caller): number {
  if (subject.kind === 'readWrite') return random.below(4) === 0 ? subject.limit : 1;
  if (subject.kind !== 'semaphore') return 1;
  if (subject.weights !== undefined) return random.pick(subject.weights);
  return random.below(16) === 0 ? subject.limit : 1 + random.below(Math.ceil(subject.limit / 2));
}

const limitOf = ({ settings: { subject }, random }: Caller): number | undefined =>
  subject.kind === 'semaphore' && subject.limits ? random.pick(subject.limits) : undefined;

interface Request {
  readonly limit?: number | undefined;
  readonly id: string;
  readonly name: string;
  readonly permits: number;
}

async function acquire(caller: Caller, request: Request): Promise<Hold | undefined> {
  const { record, resource, version } = caller;
  const { id, name, permits, limit } = request;
  const mode = pickMode(caller);
  record('ask', { id, name, mode, permits, limit, version });
  if (mode === 'wait') resource.setWaiting(id, name, true);
  const calledAt = performance.now();
  try {
    const hold = await sendRequest(caller, request, mode);
    if (hold === undefined) return void record('none', { id, why: 'busy' });
    caller.subscribed ||= mode === 'wait';
    recordGrant(caller, id, hold);
    return hold;
  } catch (error) {
    const { name: why = '' } = error as Error;
    const timedOut = isOwnTimeout(mode, error as Error, performance.now() - calledAt);
    const isOrdinary = timedOut || (why === 'ClosedError' && caller.ending());
    if (!isOrdinary) recordRejection(caller, `${mode} for ${name}`, error as Error, calledAt, mode);
    record('none', { id, why });
    return undefined;
  } finally {
    if (mode === 'wait') resource.setWaiting(id, name, false);
  }
}

function recordGrant({ record }: Caller, id: string, hold: Hold): void {
  const { fencingToken: token, slots, onReturn } = hold;
  record('got', { id, token, slots, onReturn, until: validUntil(hold) });
  whenLost(hold.signal, () => record('lost', { id, reason: hold.signal.reason?.reason }));
}

async function acquireImpatiently(
  caller: Caller,
  { id, name, permits }: Request,
  patience: Patience,
): Promise<Hold | undefined> {
  const { record, settings, pending, lockable, version } = caller;
  record('ask', { id, name, mode: 'spike', permits, version, patience });
  const [waitMs, signal, timeout] =
    patience.by === 'signal'
      ? [settings.waitMs, AbortSignal.timeout(patience.ms), 'TimeoutError']
      : [patience.ms, undefined, 'AcquireTimeoutError'];
  const calledAt = performance.now();
  try {
    const call = () => lockable.acquire(name, { permits, waitMs, signal });
    const hold = await pending.within(patience.ms + COMMAND_TIMEOUT_MS, `spike on ${name}`, call);
    if (hold !== undefined) recordGrant(caller, id, hold);
    return hold;
  } catch (error) {
    const { name: why = '' } = error as Error;
    // C14 judges a ConnectionError, since that depends on the stalls of the machine.
    if (why !== timeout && why !== 'ConnectionError')
      recordRejection(caller, `spike on ${name}`, error as Error, calledAt);
    record('none', { id, why });
    return undefined;
  }
}

/** An error that the run allows still needs a fault around it, unless the callers have caused a deadlock. */
export function recordRejection(
  { settings, record }: Caller,
  call: string,
  { name, message }: Error,
  calledAt: number,
  mode: AcquireMode = 'wait',
): void {
  const what = `${call}: ${name}: ${message}`;
  if (!settings.allowedErrors.includes(name) && !isAllowedIfShort(settings, mode, name))
    record('fault', { what });
  else if (name !== 'DeadlockError') record('rejected', { what, tookMs: performance.now() - calledAt });
}

/** Whether a fault explains this error of a call whose own deadline is shorter than the fault. */
const isAllowedIfShort = ({ allowedShortErrors }: WorkerSettings, mode: AcquireMode, why: string): boolean =>
  (mode === 'short' || mode === 'try') && allowedShortErrors.includes(why);

/** The least time that the library allows for the reply to a `WAIT`. */
const WAIT_REPLY_MS = 200;

/** What `minReplicas` may add to a call: the `WAIT` that is in flight and its own, each with its reply. */
function confirmationMs(ttlMs: number): number {
  const waitMs = Math.min(ttlMs, COMMAND_TIMEOUT_MS) / 3;
  return 2 * (waitMs + Math.max(waitMs, WAIT_REPLY_MS));
}

function sendRequest(
  caller: Caller,
  { id, name, permits, limit }: Request,
  mode: AcquireMode,
): Promise<Hold | undefined> {
  const { waitMs } = caller.settings;
  const shortMs = caller.random.below(SHORT_MS);
  const signal = mode === 'abort' ? AbortSignal.timeout(shortMs) : undefined;
  const waits = { try: undefined, short: shortMs, abort: waitMs, wait: waitMs, both: waitMs }[mode];
  // An abort also ends the wait for replicas.
  const replicasMs =
    caller.settings.minReplicas > 0 && mode !== 'abort' ? confirmationMs(caller.settings.ttlMs) : 0;
  // With `waitMs: 0` the call does not wait, and has the deadline of a single command.
  const shortest = shortMs === 0 ? COMMAND_TIMEOUT_MS : shortMs;
  const endMs = { try: COMMAND_TIMEOUT_MS, short: shortest, abort: shortMs, wait: waitMs, both: waitMs }[
    mode
  ];
  const call = () => caller.lockable.acquire(name, { permits, limit, waitMs: waits, signal });
  const acquiring = caller.pending.within(endMs + replicasMs + REPLY_GRACE_MS, `${mode} for ${name}`, call);
  if (caller.settings.ordered && mode === 'wait') void recordQueued(caller, id);
  return acquiring;
}

/** Round trips after which a waiter must be queued. Joining takes up to two commands. */
const JOIN_ROUND_TRIPS = 3;

/**
 * Records an upper bound on when a waiter joined the queue. Needs the subscription, which the first wait
 * creates.
 */
async function recordQueued(caller: Caller, id: string): Promise<void> {
  if (!caller.subscribed) return;
  for (let i = 0; i < JOIN_ROUND_TRIPS; i++) {
    await caller.ping();
    await setImmediate();
  }
  caller.record('queued', { id });
}

function pickMode({ settings: { mix }, random }: Caller): AcquireMode {
  const all = Object.entries(mix) as [AcquireMode, number][];
  let left = random.next() * all.reduce((sum, [, weight]) => sum + weight, 0);
  for (const [mode, weight] of all) {
    left -= weight;
    if (left < 0) return mode;
  }
  return 'wait';
}

async function work(caller: Caller, { id, name, permits }: Request, hold: Hold): Promise<void> {
  const { settings, resource, random } = caller;
  const write = (what: 'enter' | 'leave') => resource.write({ id, name, what, permits, slots: hold.slots });
  await write('enter');
  const holdMs = holdMsOf(caller);
  const signal = settings.stopsEarly ? AbortSignal.any([hold.signal, caller.shutdown]) : undefined;
  if (holdMs > 0) await sleep(holdMs, undefined, { signal }).catch(() => {});
  if (settings.stopsSlowly && hold.signal.aborted) await sleep(stopMsOf(settings.ttlMs, random));
  if (random.next() < settings.blocks && !hold.signal.aborted) block(caller, id);
  await write('leave');
}

function holdMsOf({ settings, random }: Caller): number {
  if (settings.stopsSlowly) return ENDLESS_MS;
  const long = random.next() < settings.longHolds;
  return long ? settings.ttlMs * random.between(1.1, 1.5) : random.between(0, settings.holdMs);
}

/** Blocks the event loop, like a long computation or garbage collection. */
export function block({ settings, record }: Caller, id: string): void {
  const ms = settings.ttlMs * BLOCK_TTLS + defaultCooldownMs(settings.ttlMs);
  record('block', { id, ms });
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

async function release(caller: Caller, hold: Hold): Promise<string> {
  try {
    return await caller.pending.within(COMMAND_TIMEOUT_MS, 'release', () => hold.release());
  } catch (error) {
    const { name, message } = error as Error;
    if (!caller.settings.allowedReleaseErrors.includes(name))
      caller.record('fault', { what: `release: ${name}: ${message}` });
    return 'unknown';
  }
}
