/** Step 8: Holdfast's lock and semaphore in the same explorer. There must be no failing interleaving. */
import type { Lease } from 'holdfast';
import type { ExploredActor, FinalState, Scenario } from '../explore/scenario.ts';
import type { Step } from '../explore/step.ts';
import { holdfastOf } from './holdfast-actor.ts';

/** Without renewals, since an interleaving ends long before the first one. */
const OPTIONS = { ttlMs: 10_000, waitMs: 2_000, renew: false };

async function waitAndWork(actor: ExploredActor): Promise<string> {
  const own = holdfastOf(actor);
  own.doing = 'acquire';
  const lease = await own.holdfast.lock('lock', OPTIONS).acquire();
  actor.enter();
  own.doing = 'release';
  const releasing = lease.release();
  // The actor counts as working until the release has reached the server.
  return await releasing.finally(() => actor.leave());
}

/** Records the fencing token before the next turn, so that the list is in the order of the grants. */
async function noteGrant(actor: ExploredActor, { fencingToken }: Lease): Promise<void> {
  await actor.sendUnscheduled('RPUSH', 'granted', fencingToken);
}

async function tryAndWrite(actor: ExploredActor): Promise<string> {
  const own = holdfastOf(actor);
  own.doing = 'acquire';
  const lease = await own.holdfast.lock('lock', OPTIONS).tryAcquire();
  if (lease === undefined) return 'busy';
  await noteGrant(actor, lease);
  const script = `local last = tonumber(redis.call('get', KEYS[1]) or '0')
    if tonumber(ARGV[1]) < last then return 'refused' end
    redis.call('set', KEYS[1], ARGV[1]) return 'accepted'`;
  const written = await actor.sendAs(
    'write with its fencing token',
    'EVAL',
    script,
    1,
    'fence',
    lease.fencingToken,
  );
  own.doing = 'release';
  await lease.release();
  return String(written);
}

/** Locks the same name twice. The second time, its fence exists. */
async function lockTwice(actor: ExploredActor): Promise<void> {
  const own = holdfastOf(actor);
  for (let round = 0; round < 2; round++) {
    own.doing = 'acquire';
    const lease = await own.holdfast.lock('lock', OPTIONS).tryAcquire();
    if (lease === undefined) continue;
    await noteGrant(actor, lease);
    actor.enter();
    own.doing = 'release';
    await lease.release().finally(() => actor.leave());
  }
}

const tryPermit = (permits: number) => async (actor: ExploredActor) => {
  const own = holdfastOf(actor);
  own.doing = 'acquire';
  const lease = await own.holdfast.semaphore('seats', { ...OPTIONS, limit: 2 }).tryAcquire(permits);
  if (lease === undefined) return 'busy';
  actor.enter(permits);
  own.doing = 'release';
  return await lease.release().finally(() => actor.leave());
};

const waitForPermits = (permits: number) => async (actor: ExploredActor) => {
  const own = holdfastOf(actor);
  own.doing = 'acquire';
  const lease = await own.holdfast.semaphore('seats', { ...OPTIONS, limit: 2 }).acquire({ permits });
  actor.enter(permits);
  own.doing = 'release';
  return await lease.release().finally(() => actor.leave());
};

async function tryAgain(actor: ExploredActor): Promise<string> {
  const own = holdfastOf(actor);
  const lock = own.holdfast.lock('lock', OPTIONS);
  for (let tries = 0; tries < 3; tries++) {
    own.doing = 'acquire';
    const lease = await lock.tryAcquire();
    if (lease === undefined) continue;
    actor.enter();
    own.doing = 'release';
    return await lease.release().finally(() => actor.leave());
  }
  return 'busy';
}

async function neverExpires({ overlap, read }: FinalState): Promise<string | undefined> {
  return overlap ?? (Number(await read('PTTL', 'lock')) === -1 ? 'the lock has no expiry' : undefined);
}

function overlapOrStuck({ overlap, outcomes }: FinalState): string | undefined {
  const stuck = Object.entries(outcomes).find(
    ([, outcome]) => outcome.is === 'stuck' || outcome.is === 'failed',
  );
  return overlap ?? (stuck && `${stuck[0]} waits forever`);
}

async function tokensGoBack({ read }: FinalState): Promise<string | undefined> {
  const tokens = ((await read('LRANGE', 'granted', 0, -1)) as string[]).map(Number);
  const back = tokens.some((token, i) => i > 0 && token <= (tokens[i - 1] ?? 0));
  return back ? `the fencing tokens are not increasing: ${tokens.join(', ')}` : undefined;
}

const common = {
  expects: 'no bug',
  verdict: overlapOrStuck,
  pollWithinMs: 1_500,
} satisfies Partial<Scenario>;

export const holdfastStep: Step = {
  id: '8',
  name: 'Holdfast',
  about:
    'Holdfast itself, under every interleaving of its commands and messages. Each operation is one atomic script, and a release hands the lock to the next waiter. If you do not use Holdfast, and your Redis client has its own lock, that is also better than a hand-written one. But check that it expires: the lock of redis-py has no timeout unless you pass one, so a crashed holder keeps it forever, as in step 1.',
  scenarios: [
    {
      ...common,
      name: 'two clients wait for one lock',
      about: 'A and B acquire, work and release; whoever comes second waits in the queue.',
      actors: { A: waitAndWork, B: waitAndWork },
      shows: ['lock'],
    },
    {
      ...common,
      name: 'three clients wait for one lock',
      about: 'A, B and C acquire, work and release.',
      actors: { A: waitAndWork, B: waitAndWork, C: waitAndWork },
      maxOrders: 300,
      shows: ['lock'],
    },
    {
      ...common,
      name: 'the holder crashes',
      about: 'A may crash at any point, leaving its lease to expire. B makes three attempts.',
      actors: { A: tryAgain, B: tryAgain },
      faults: [{ is: 'crash', actor: 'A' }],
      shows: ['lock'],
      verdict: neverExpires,
    },
    {
      ...common,
      name: 'the lease expires, the resource checks the token',
      about: 'A and B try the lock and write with their fencing token, while either lease may expire.',
      actors: { A: tryAndWrite, B: tryAndWrite },
      faults: [{ is: 'expiry', key: 'lock' }],
      shows: ['fence', 'granted'],
      verdict: tokensGoBack,
    },
    {
      ...common,
      name: 'the same lock twice',
      about: 'A and B each acquire and release the lock twice. The fencing tokens must increase.',
      actors: { A: lockTwice, B: lockTwice },
      shows: ['lock', 'granted'],
      verdict: async (end) => end.overlap ?? (await tokensGoBack(end)),
    },
    {
      ...common,
      name: 'the same lock twice, and a lease expires',
      about:
        'As above, but a lease may expire at any point. The later grant must have the higher fencing token.',
      actors: { A: lockTwice, B: tryAndWrite },
      faults: [{ is: 'expiry', key: 'lock' }],
      shows: ['lock', 'granted'],
      verdict: tokensGoBack,
    },
    {
      ...common,
      name: 'three clients, two permits, an hour of clock skew',
      about: 'A takes two permits, B and C one each.',
      actors: { A: tryPermit(2), B: tryPermit(1), C: tryPermit(1) },
      clockAheadMs: { B: 3_600_000, C: -3_600_000 },
      limit: 2,
    },
    {
      ...common,
      name: 'two clients wait for a semaphore',
      about: 'A wants both permits, B one.',
      actors: { A: waitForPermits(2), B: waitForPermits(1) },
      limit: 2,
    },
  ],
};
