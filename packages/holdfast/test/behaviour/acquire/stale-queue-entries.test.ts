/**
 * Queue entries of waiters whose acquire is over: a request that was resent after a reconnect joins the queue
 * once more, and a server that restarts with older data restores its old waiters. A process that is handed
 * the lock by mistake releases it immediately.
 */
import { Redis } from 'ioredis';
import { afterAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import { Holdfast, type Lease } from '../../../src/index.ts';
import { scripts } from '../../../src/lua/generated.ts';
import { isWaitedIn } from '../../suites/listening.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { paceClock } from '../support/paced-clock.ts';
import { freshName } from '../support/server.ts';
import { took } from '../support/time.ts';

/** A lease that is handed off to a stale entry would last for three seconds at first. */
const SOON_MS = 1_000;

const parts: { readonly redis: Redis; readonly holdfast: Holdfast }[] = [];

const server = sharedServer();

afterAll(async () => {
  for (const { holdfast } of parts) await holdfast.close();
  for (const { redis } of parts) redis.disconnect();
});
beforeEach(() => paceClock(server));

function open(): Holdfast {
  const redis = new Redis(server.port);
  const holdfast = new Holdfast(redis, { prefix: false });
  parts.push({ redis, holdfast });
  return holdfast;
}

const subjects = [
  { kind: 'lock', queue: 'queue', of: (holdfast: Holdfast, name: string) => holdfast.lock(name) },
  {
    kind: 'semaphore',
    queue: 'waiters',
    of: (holdfast: Holdfast, name: string) => holdfast.semaphore(name, { limit: 1 }),
  },
];

describe.each(subjects)('a $kind', ({ queue, of }) => {
  let name: string;
  let key: string;
  const entries = () => server.command('ZRANGE', key, '0', '-1', 'WITHSCORES') as Promise<string[]>;
  const inQueue = (count: number) => eventually(() => isWaitedIn(server, key, count), { everyMs: 2 });

  async function setUp() {
    name = freshName();
    key = `holdfast:{${name}}:${queue}:`;
    const [holder, ghost, next] = [open(), open(), open()];
    return { holder: of(holder, name), ghost: of(ghost, name), next: of(next, name) };
  }

  /** The only waiter as the server has it now: restored after its acquire has ended, it is a stale entry. */
  async function waiterSeen(): Promise<() => Promise<unknown>> {
    await inQueue(1);
    const [entry = '', ticket = ''] = await entries();
    return () => server.command('ZADD', key, ticket, entry);
  }

  async function passedOn(holding: Lease, next: ReturnType<typeof of>): Promise<void> {
    const waiting = next.acquire();
    await inQueue(2);
    await holding.release();
    const { value, ms } = await took(waiting);
    expect(ms).toBeLessThan(SOON_MS);
    await value.release();
  }

  test('is not left with a waiter that had its lease and has released it', async () => {
    const { holder, ghost, next } = await setUp();
    const first = await holder.acquire();
    const waited = ghost.acquire();
    const putBack = await waiterSeen();
    await first.release();
    await (await waited).release();
    const holding = await holder.acquire();
    await putBack();
    await passedOn(holding, next);
  });

  test('is not left with a waiter that gave up, and not the next time either', async () => {
    const { holder, ghost, next } = await setUp();
    const holding = await holder.acquire();
    const controller = new AbortController();
    const waited = ghost.acquire({ signal: controller.signal });
    const putBack = await waiterSeen();
    controller.abort();
    await waited.catch(() => {});
    await inQueue(0);
    await putBack();
    await passedOn(holding, next);
    const again = await holder.acquire();
    await putBack();
    await passedOn(again, next);
  });

  test('stays with its holder if the grant is delivered twice', async () => {
    const { holder, ghost, next } = await setUp();
    const first = await holder.acquire();
    const messages: [channel: string, text: string][] = [];
    const subscriber = await server.connect({
      onMessage: (message) => {
        const [, , channel, text] = message as string[];
        messages.push([String(channel), String(text)]);
      },
    });
    await subscriber.command('PSUBSCRIBE', 'holdfast:grants:*');
    const waited = ghost.acquire();
    await inQueue(1);
    await first.release();
    const lease = await waited;
    await eventually(() => messages.length > 0);
    for (const [channel, text] of messages) await server.command('PUBLISH', channel, text);
    expect(await lease.renew()).toBe('renewed');
    expect(await next.tryAcquire()).toBeUndefined();
    expect(await lease.release()).toBe('released');
    subscriber.close();
  });
});

test('a late poll from a waiter that was already served leaves no queue entry', async () => {
  const name = freshName();
  const redis = new Redis(server.port);
  const held = holdBack(redis, scripts.acquire.sha);
  const late = new Holdfast(redis, { prefix: false });
  parts.push({ redis, holdfast: late });
  const inQueue = (count: number) =>
    eventually(() => isWaitedIn(server, `holdfast:{${name}}:queue:`, count), {
      everyMs: 2,
    });
  const first = await open().lock(name).acquire();
  const sent = vi.spyOn(redis, 'call');
  const waiting = late.lock(name).acquire();
  await inQueue(1);
  // Wait for the reply to the pub/sub probe. A subscription that is killed before it is repeated only after a
  // poll, which this test delays.
  await eventually(() => sent.mock.settledResults.some(({ value }) => value === 'heard'), { everyMs: 2 });
  const asked = held.next();
  await server.command('CLIENT', 'KILL', 'TYPE', 'pubsub');
  await asked;
  // Wait until it has resubscribed, so that the hand-off reaches it.
  await inQueue(1);
  // A release by its own process grants without an offer, whose confirmation would wait for the request that
  // is delayed.
  await late.lock(name).forceRelease(first.fencingToken);
  await (await waiting).release();
  await using _other = await open().lock(name).acquire();
  // The answer comes when the server has put the waiter into the queue.
  expect(await held.letGo()).toContain('queued');
  await inQueue(0);
});

/** Keeps the next call of that script from being sent, until it is let go. */
function holdBack(redis: Redis, sha: string) {
  const call = redis.call.bind(redis) as (...args: unknown[]) => Promise<unknown>;
  let told: (() => void) | undefined;
  let letGo: () => Promise<unknown> = async () => {};
  redis.call = (async (...args: unknown[]) => {
    if (told !== undefined && args[1] === sha) {
      told();
      told = undefined;
      return await new Promise((resolve) => {
        letGo = () => {
          const answer = call(...args);
          resolve(answer);
          return answer;
        };
      });
    }
    return await call(...args);
  }) as typeof redis.call;
  return {
    next: () =>
      new Promise<void>((resolve) => {
        told = resolve;
      }),
    /** Resolves with the server's reply. */
    letGo: () => letGo(),
  };
}
