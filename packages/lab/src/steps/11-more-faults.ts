/**
 * Other common faults of hand-written locks: releases without holding the lock, errors that are taken for
 * success, permits that nobody releases.
 */
import type { Actor, ExploredActor, FinalState } from '../explore/scenario.ts';
import type { Step } from '../explore/step.ts';
import { acquireAndRelease, acquireAndVerify, LEASE_OF_A_ENDS, releasedByOther } from './locks/behaviours.ts';
import { oneCommandLock } from './locks/one-command-lock.ts';
import { COMPARE_AND_DELETE, releaseBlindly } from './locks/releases.ts';

const LOCK = 'lock';
const PERMITS = 'permits';
const LEASE_MS = 100_000;

const take = async (actor: Actor) =>
  (await actor.send('SET', LOCK, actor.id(), 'NX', 'PX', LEASE_MS)) === 'OK';

/** Works for one command. */
async function work(actor: Actor): Promise<void> {
  actor.enter();
  await actor.send('INCR', 'done');
  actor.leave();
}

async function workUnderLock(actor: Actor): Promise<void> {
  if (await take(actor)) await work(actor);
}

/**
 * Releases even if it did not get the lock, as in `try { if (!locked) return; … } finally { redis.del(lock)
 * }`.
 */
async function releaseUnconditionally(actor: Actor): Promise<void> {
  if (await take(actor)) await work(actor);
  await actor.send('DEL', LOCK);
}

async function forceAcquire(actor: Actor): Promise<void> {
  if (!(await take(actor))) {
    await actor.send('DEL', LOCK);
    if (!(await take(actor))) return;
  }
  await work(actor);
}

async function failOpen(actor: ExploredActor): Promise<void> {
  await actor.takeTurn('its request to Redis times out');
  await work(actor);
}

/**
 * Acquires a lock with the same value for every caller. An additional key, which no real lock would have,
 * shows who holds it.
 */
async function takeWithoutOwner(actor: ExploredActor): Promise<string> {
  const id = actor.id();
  if ((await actor.send('SET', LOCK, 'locked', 'NX', 'PX', LEASE_MS)) !== 'OK') return 'not acquired';
  await actor.sendUnscheduled('SET', 'holder', id);
  const freed = await actor.send('EVAL', COMPARE_AND_DELETE, 1, LOCK, 'locked');
  return freed === 1 && (await actor.sendUnscheduled('GET', 'holder')) !== id ? "another's" : 'its own';
}

async function renewBlindly(actor: ExploredActor): Promise<string> {
  const id = actor.id();
  if ((await actor.send('SET', LOCK, id, 'NX', 'PX', LEASE_MS)) !== 'OK') return 'not acquired';
  const renewed = await actor.send('PEXPIRE', LOCK, LEASE_MS);
  return renewed === 1 && (await actor.sendUnscheduled('GET', LOCK)) !== id ? "another's" : 'its own';
}

async function workWithPermit(actor: Actor): Promise<string> {
  for (let tries = 2; tries > 0; tries--) {
    const taken = Number(await actor.send('INCR', PERMITS));
    if (taken <= 1) await work(actor);
    await actor.send('DECR', PERMITS);
    if (taken <= 1) return 'done';
  }
  return 'not acquired';
}

async function countThenAdd(actor: Actor): Promise<void> {
  if (Number(await actor.send('ZCARD', PERMITS)) >= 1) return;
  const id = actor.id();
  await actor.send('ZADD', PERMITS, 0, id);
  await work(actor);
  await actor.send('ZREM', PERMITS, id);
}

async function getThenSet(actor: Actor): Promise<void> {
  if ((await actor.send('GET', LOCK)) !== null) return;
  await actor.send('SET', LOCK, actor.id(), 'PX', LEASE_MS);
  await work(actor);
}

async function ignoreReply(actor: Actor): Promise<void> {
  await take(actor);
  await work(actor);
}

/** As in `try { return work() } finally { await release() }`. */
async function releaseDuringWork(actor: Actor): Promise<void> {
  const id = actor.id();
  if ((await actor.send('SET', LOCK, id, 'NX', 'PX', LEASE_MS)) !== 'OK') return;
  actor.enter();
  await actor.send('EVAL', COMPARE_AND_DELETE, 1, LOCK, id);
  await actor.send('INCR', 'done');
  actor.leave();
}

/** The lock's value is its deadline, by the clock of its holder. */
async function takeOverByClock(actor: Actor): Promise<void> {
  const deadline = actor.now() + LEASE_MS;
  if ((await actor.send('SETNX', LOCK, deadline)) === 0) {
    if (Number(await actor.send('GET', LOCK)) >= actor.now()) return;
    if (Number(await actor.send('GETSET', LOCK, deadline)) >= actor.now()) return;
  }
  await work(actor);
}

/** The transaction leaves the clock as the only fault. */
async function pruneByClock(actor: ExploredActor): Promise<void> {
  const [, , count] = await actor.transaction(() => [
    ['ZREMRANGEBYSCORE', PERMITS, '-inf', actor.now() - LEASE_MS],
    ['ZADD', PERMITS, actor.now(), actor.id()],
    ['ZCARD', PERMITS],
  ]);
  if (Number(count) <= 1) await work(actor);
}

async function permitLeaked({ outcomes: { A, B }, read }: FinalState): Promise<string | undefined> {
  if (A?.is !== 'crashed' || B?.is !== 'done' || B.value !== 'not acquired') return undefined;
  return (await read('GET', PERMITS)) === '1' ? 'A crashed and leaked its permit' : undefined;
}

export const moreFaults: Step = {
  id: '11',
  name: 'more faults',
  about:
    'Other common mistakes in locks and semaphores, which holdfast review finds in source code. INCR done stands for the work.',
  scenarios: [
    {
      name: 'a blind DEL after the lease has expired',
      about: "A's lease expires before A releases it, and B acquires the lock.",
      shows: [LOCK],
      actors: {
        A: acquireAndRelease({ ...oneCommandLock, release: releaseBlindly }),
        B: acquireAndVerify(oneCommandLock),
      },
      faults: [LEASE_OF_A_ENDS],
      verdict: releasedByOther,
      expects: 'bug',
    },
    {
      name: 'all clients write the same value',
      about:
        "A's lease expires and B acquires the lock. A's compare-and-delete succeeds, because both wrote the same value.",
      shows: [LOCK],
      actors: { A: takeWithoutOwner, B: takeWithoutOwner },
      faults: [{ is: 'expiry', key: LOCK }],
      verdict: ({ outcomes }) =>
        Object.values(outcomes).some((one) => one.is === 'done' && one.value === "another's")
          ? "one client released the other's lock"
          : undefined,
      expects: 'bug',
    },
    {
      name: 'release after a failed acquire',
      about:
        'A holds the lock. B fails to acquire it, but its finally block deletes it anyway, and C acquires it.',
      shows: [LOCK],
      actors: { A: workUnderLock, B: releaseUnconditionally, C: workUnderLock },
      expects: 'bug',
    },
    {
      name: 'a contender deletes the lock',
      about: 'A holds the lock. B assumes that it is stale, deletes it and acquires it.',
      shows: [LOCK],
      actors: { A: workUnderLock, B: forceAcquire },
      expects: 'bug',
    },
    {
      name: 'an error is treated as success',
      about: 'A holds the lock. B cannot reach Redis and proceeds anyway.',
      shows: [LOCK],
      actors: { A: workUnderLock, B: failOpen },
      expects: 'bug',
    },
    {
      name: 'a renewal without an ownership check',
      about: "A's lease expires, B acquires the lock, and A extends it.",
      shows: [LOCK],
      actors: { A: renewBlindly, B: workUnderLock },
      faults: [LEASE_OF_A_ENDS],
      verdict: ({ outcomes: { A } }) =>
        A?.is === 'done' && A.value === "another's"
          ? "A extended B's lock and believes it is still the holder"
          : undefined,
      expects: 'bug',
    },
    {
      name: 'a counter as a semaphore: a holder crashes',
      about: 'A crashes while holding the only permit, and B tries to acquire it.',
      shows: [PERMITS],
      actors: { A: workWithPermit, B: workWithPermit },
      faults: [{ is: 'crash', actor: 'A' }],
      verdict: permitLeaked,
      expects: 'bug',
    },
    {
      name: 'a semaphore that counts and then adds',
      about: 'A and B both count the holders, see that the only permit is free, and add themselves.',
      shows: [PERMITS],
      actors: { A: countThenAdd, B: countThenAdd },
      expects: 'bug',
    },
    {
      name: 'GET and then SET',
      about: 'A and B both find the lock free, and both set it.',
      shows: [LOCK],
      actors: { A: getThenSet, B: getThenSet },
      expects: 'bug',
    },
    {
      name: 'the reply is ignored',
      about: 'A holds the lock. B is refused, but does not notice.',
      shows: [LOCK],
      actors: { A: workUnderLock, B: ignoreReply },
      expects: 'bug',
    },
    {
      name: 'the work is not awaited',
      about: 'A starts its work, and releases the lock without waiting for the end. B acquires it.',
      shows: [LOCK],
      actors: { A: releaseDuringWork, B: workUnderLock },
      expects: 'bug',
    },
    {
      name: 'a fast clock takes over the lock',
      about:
        "The lock's value is its deadline. B's clock is ahead by more than the lease, so it takes A's lock.",
      shows: [LOCK],
      actors: { A: takeOverByClock, B: takeOverByClock },
      clockAheadMs: { B: 2 * LEASE_MS },
      expects: 'bug',
    },
    {
      name: 'a fast clock prunes a permit',
      about:
        "A holds the only permit. B's clock is ahead by more than the timeout, so it removes A as expired.",
      shows: [PERMITS],
      actors: { A: pruneByClock, B: pruneByClock },
      clockAheadMs: { B: 2 * LEASE_MS },
      expects: 'bug',
    },
  ],
};
