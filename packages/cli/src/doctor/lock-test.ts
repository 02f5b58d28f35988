/** Tests a throwaway lock end to end, through the library and over several connections. */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Holdfast, Lease } from 'holdfast';
import { type ConnectionOptions, connectSession, type Session } from '../connect/session.ts';
import { EXIT } from '../format/exit.ts';
import { toFailure, unavailable } from '../format/failure.ts';
import { printable } from '../format/printable.ts';
import { redact } from '../format/redact.ts';
import { lockKeys, processKey, publicHolderOf, tallyKey, valueParts } from '../internal.ts';
import type { Check } from './checks.ts';

/** A balancer that picks one of two masters at random goes unnoticed once in 2,048 runs. */
const CONNECTIONS = 12;
/** Cluster clients connect to every node, and address the nodes directly. */
const CLUSTER_CONNECTIONS = 3;
const SETTINGS = { label: 'holdfast doctor', ttlMs: 30_000, waitMs: 20_000, commandTimeoutMs: 5_000 };
const QUEUE_TIMEOUT_MS = 10_000;
const POLLING_WARNINGS = new Set(['HOLDFAST_POLLING', 'HOLDFAST_NO_MESSAGES', 'HOLDFAST_NO_PUBLISH']);
const STEPS = ['connect', 'acquire', 'contend', 'renew', 'release'] as const;

class TwoHolders extends Error {}

export async function testLocks(options: ConnectionOptions, cluster: boolean): Promise<Check> {
  await using test = new LockTest();
  return { check: 'locks', ...(await test.run(options, cluster ? CLUSTER_CONNECTIONS : CONNECTIONS)) };
}

type Outcome = Omit<Check, 'check'>;

interface Participant {
  readonly session: Session;
  /** A lock that only this participant uses. */
  readonly ownName: string;
  /** Known after its first acquire. */
  clientId?: string;
}

class LockTest implements AsyncDisposable {
  readonly #name = randomName();
  readonly #participants: Participant[] = [];
  #step: (typeof STEPS)[number] = 'connect';
  #polls = false;

  async run(options: ConnectionOptions, connections: number): Promise<Outcome> {
    try {
      await this.#exercise(await this.#connect(options, connections));
    } catch (error) {
      return this.#failure(error);
    }
    const found = `acquire, contend, renew and release passed over ${this.#participants.length} connections`;
    return this.#polls
      ? {
          status: 'warn',
          found,
          means: 'locks work, but without pub/sub, waiters poll and are not served in FIFO order',
        }
      : { status: 'ok', found, means: 'the test lock had one holder at a time, and passed to its waiter' };
  }

  /** Two connections suffice if the server admits no more. */
  async #connect(options: ConnectionOptions, count: number): Promise<[Holdfast, Holdfast, ...Holdfast[]]> {
    const open = async (): Promise<void> => {
      const session = await connectSession(options, SETTINGS);
      session.holdfast.on('warning', ({ code }) => {
        this.#polls ||= POLLING_WARNINGS.has(code);
      });
      this.#participants.push({ session, ownName: randomName() });
    };
    const results = await Promise.allSettled(Array.from({ length: count }, open));
    const [first, second, ...rest] = this.#participants.map(({ session }) => session.holdfast);
    if (first && second) return [first, second, ...rest];
    throw results.find((result) => result.status === 'rejected')?.reason;
  }

  async #exercise([holder, waiter, ...others]: [Holdfast, Holdfast, ...Holdfast[]]): Promise<void> {
    const name = this.#name;
    this.#step = 'acquire';
    // Every connection must be able to write, which one that ends at a replica cannot.
    await Promise.all(this.#participants.map(acquireTwice));
    const lease = await acquireFree(holder, name);

    this.#step = 'contend';
    const attempts = await Promise.all([waiter, ...others].map((one) => one.lock(name).tryAcquire()));
    if (lease.isHeld && attempts.some((attempt) => attempt !== undefined)) throw new TwoHolders();
    const next = waiter.lock(name).acquire();
    if (await Promise.race([next, this.#untilQueued(holder)])) throw new TwoHolders();

    this.#step = 'renew';
    const outcome = await lease.renew();
    if (outcome !== 'renewed') throw unavailable(`the outcome was "${outcome}"`);

    this.#step = 'release';
    await release(lease);
    const successor = await next;
    if (successor.fencingToken <= lease.fencingToken) throw unavailable('the fencing token did not increase');
    await release(successor);
  }

  async #untilQueued(holder: Holdfast): Promise<undefined> {
    const deadline = performance.now() + QUEUE_TIMEOUT_MS;
    while (!this.#polls && (await holder.inspect(this.#name)).queueLength === 0) {
      this.#polls ||= performance.now() > deadline;
      await sleep(20);
    }
  }

  #failure(error: unknown): Outcome {
    if (error instanceof TwoHolders)
      return {
        status: 'bad',
        found: 'two holders: different connections acquired the same lock',
        means:
          'this address leads to independent servers; route all connections to one primary, or use a quorum',
      };
    const { message, exitCode } = toFailure(error);
    const reason = printable(redact(message));
    const remaining = STEPS.slice(STEPS.indexOf(this.#step));
    if (exitCode === EXIT.noPermission)
      return {
        status: 'warn',
        found: `not tested: ${remaining.join(', ')}`,
        means: `${reason.replace(/; run "holdfast doctor.*/, '')}; rerun as your application's user`,
      };
    const skipped = remaining.length > 1 ? `; not tested: ${remaining.slice(1).join(', ')}` : '';
    return { status: 'bad', found: `${this.#step} failed${skipped}`, means: reason };
  }

  /** Best effort: whatever cannot be deleted expires. Each connection may lead to a different server. */
  async [Symbol.asyncDispose](): Promise<void> {
    const all = this.#participants;
    await Promise.allSettled(all.map(({ session }) => session.holdfast.close()));
    await Promise.all(all.map((participant) => deleteKeys(participant, this.#name)));
    await Promise.allSettled(all.map(({ session }) => session[Symbol.asyncDispose]()));
  }
}

function randomName(): string {
  return `holdfast-doctor:${randomBytes(8).toString('hex')}`;
}

/** A repeated acquire finds a fence, and uses other commands. */
async function acquireTwice(participant: Participant): Promise<void> {
  for (let i = 0; i < 2; i++) {
    const lease = await acquireFree(participant.session.holdfast, participant.ownName);
    participant.clientId = publicHolderOf(valueParts(lease.holderId)[0]).clientId;
    await release(lease);
  }
}

async function acquireFree(holdfast: Holdfast, name: string): Promise<Lease> {
  const lease = await holdfast.lock(name).tryAcquire();
  if (lease === undefined) throw unavailable('a free lock was reported as busy');
  return lease;
}

async function release(lease: Lease): Promise<void> {
  if ((await lease.release()) !== 'released') throw unavailable('the server lost the lock while it was held');
}

async function deleteKeys({ session, ownName, clientId }: Participant, sharedName: string): Promise<void> {
  const { connections, prefix } = session;
  const groups = [sharedName, ownName].map((name) => {
    const rules = { prefix, clientPrefix: '' };
    const { lock, fence, queue, offers } = lockKeys(name, rules);
    return [lock, fence, queue, offers, tallyKey(name, clientId ?? '', rules)];
  });
  if (clientId !== undefined) groups.push([processKey(clientId, prefix)]);
  // A sharding proxy routes a script by its first key, and so stores the helper keys with the lock.
  const script = "return redis.call('del', unpack(KEYS))";
  await Promise.allSettled(
    connections.flatMap(({ client }) => groups.map((keys) => client.eval(script, keys.length, ...keys))),
  );
}
