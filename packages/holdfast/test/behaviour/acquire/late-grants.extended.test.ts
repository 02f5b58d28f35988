/** Grants that arrive late, and waiters that are served by polling. */
import { Redis } from 'ioredis';
import { afterAll, describe, expect, test } from 'vitest';
import { eventually, startProxy } from '../../../../testkit/src/index.ts';
import { Holdfast, type HoldfastOptions, type Lease } from '../../../src/index.ts';
import { isWaitedIn } from '../../suites/listening.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { paceClock } from '../support/paced-clock.ts';
import { freshName } from '../support/server.ts';
import { took } from '../support/time.ts';

const clients: Redis[] = [];
const server = sharedServer();
afterAll(async () => {
  for (const client of clients) client.disconnect();
});

function client(port = server.port): Redis {
  const redis = new Redis(port);
  redis.on('error', () => {});
  clients.push(redis);
  return redis;
}

/** Its subscriber stalls: grants are read only at `deliver()`, which resolves when at least one has been. */
function withStalledSubscriber(port: number): { redis: Redis; deliver(): Promise<void> } {
  const redis = client(port);
  const unread: (() => void)[] = [];
  let isStalled = true;
  const duplicate = redis.duplicate.bind(redis);
  redis.duplicate = (...args) => {
    const subscriber = duplicate(...args);
    const emit = subscriber.emit.bind(subscriber);
    subscriber.emit = (event: string, ...rest: unknown[]) => {
      if (!isStalled || event !== 'message' || !String(rest[1]).startsWith('hf1-'))
        return emit(event, ...rest);
      unread.push(() => emit(event, ...rest));
      return true;
    };
    return subscriber;
  };
  const deliver = async () => {
    await eventually(() => unread.length > 0);
    isStalled = false;
    for (const read of unread) read();
  };
  return { redis, deliver };
}

/** After `slow()`, the reply to the next EVAL is delayed by `ms`. */
function withOneSlowReply(ms: number): { redis: Redis; slow(): void } {
  const redis = client();
  const call = redis.call.bind(redis) as (...args: unknown[]) => Promise<unknown>;
  let slow = false;
  redis.call = (async (...args: unknown[]) => {
    const late = slow && /^eval$/i.test(String(args[0]));
    if (late) slow = false;
    const reply = await call(...args);
    if (late) await new Promise((resolve) => setTimeout(resolve, ms));
    return reply;
  }) as typeof redis.call;
  return {
    redis,
    slow: () => {
      slow = true;
    },
  };
}

interface Kind {
  readonly what: string;
  acquire(holdfast: Holdfast, name: string, options: Partial<HoldfastOptions>): Promise<Lease>;
  queueLength(holdfast: Holdfast, name: string): Promise<number>;
  queueKey(name: string): string;
}

const KINDS: readonly Kind[] = [
  {
    what: 'lock',
    acquire: (holdfast, name, options) => holdfast.lock(name, options).acquire(),
    queueLength: async (holdfast, name) => (await holdfast.inspect(name)).queueLength,
    queueKey: (name) => `holdfast:{${name}}:queue:`,
  },
  {
    what: 'semaphore',
    acquire: (holdfast, name, options) => holdfast.semaphore(name, { limit: 1, ...options }).acquire(),
    queueLength: async (holdfast, name) => (await holdfast.semaphore(name).inspect()).queueLength,
    queueKey: (name) => `holdfast:{${name}}:waiters:`,
  },
];

describe.each(KINDS)('a $what', ({ acquire, queueLength, queueKey }) => {
  test('a grant that is read after it expired is discarded, even if its waiter has polled since', async () => {
    await using a = new Holdfast(client(), { prefix: false });
    await using proxy = await startProxy(server);
    const { redis, deliver } = withStalledSubscriber(proxy.port);
    await using w = new Holdfast(redis, { prefix: false });
    await using b = new Holdfast(client(), { prefix: false });
    const name = freshName();
    const queue = (length: number) => eventually(async () => (await queueLength(a, name)) === length);
    const waitedIn = (length: number) => eventually(() => isWaitedIn(server, queueKey(name), length));
    const options = { ttlMs: 700, waitMs: 20_000 };
    const first = await acquire(a, name, { ttlMs: 60_000 });
    let late: Lease | undefined;
    const waiting = acquire(w, name, options).then((lease) => {
      late = lease;
      return lease;
    });
    await waitedIn(1);
    let next: Lease | undefined;
    void acquire(b, name, { ...options, ttlMs: 60_000 }).then((lease) => {
      next = lease;
    });
    await waitedIn(2);
    // W must not discover its lease by polling.
    proxy.silence('up');
    await first.release();
    // W's lease expires unnoticed, and another request admits B.
    await eventually(() => next ?? acquire(a, name, { waitMs: 0 }).catch(() => undefined));
    const held = next as Lease | undefined;
    // W polls and queues behind B. Then it receives the stale grant.
    proxy.heal();
    await queue(1);
    await redis.ping();
    await deliver();
    // W has handled the message by the time this round trip ends.
    expect(await held?.renew()).toBe('renewed');
    expect(late).toBeUndefined();
    await held?.release();
    await (await waiting).release();
  });

  test('releasing a late grant does not release the next grant of the same acquire', async () => {
    const { redis, slow } = withOneSlowReply(1_600);
    await using w = new Holdfast(redis, { prefix: false });
    await using b = new Holdfast(client(), { prefix: false });
    const other = freshName();
    const held = await acquire(b, other, { ttlMs: 60_000 });
    // This wait leaves W subscribed.
    await acquire(w, other, { waitMs: 50 }).catch(() => {});
    await eventually(async () => (await queueLength(b, other)) === 0);
    const name = freshName();
    // With an empty script cache, as after a restart, the release takes two commands.
    await server.command('SCRIPT', 'FLUSH');
    slow();
    const lease = await acquire(w, name, { ttlMs: 1_500, renew: false });
    // These pings complete after both commands of the release.
    for (let i = 0; i < 3; i++) await redis.ping();
    expect(lease.remainingMs()).toBeGreaterThan(0);
    const another = await acquire(b, name, { waitMs: 0 }).catch((error: Error) => error.name);
    expect(another).toBe('AcquireTimeoutError');
    await lease.release();
    await held.release();
  });

  test('undoing a late attempt does not release the next grant of the same acquire', async () => {
    await using other = new Holdfast(client(), { prefix: false });
    await using proxy = await startProxy(server);
    const far = client(proxy.port);
    await using ours = new Holdfast(far, { prefix: false });
    const name = freshName();
    await (await acquire(ours, name, {})).release();
    // Subscribe first, so that nothing comes between the attempt and the wait.
    const elsewhere = freshName();
    const taken = await acquire(other, elsewhere, {});
    const waited = acquire(ours, elsewhere, {});
    await eventually(async () => (await queueLength(other, elsewhere)) === 1);
    await taken.release();
    await (await waited).release();
    proxy.silence('up', 'hold');
    const asked = acquire(ours, name, { ttlMs: 1_500, waitMs: 10_000, renew: false });
    await new Promise((resolve) => setTimeout(resolve, 1_550));
    // The script cache has the acquire script but not the release script, as after a restart.
    await server.command('SCRIPT', 'FLUSH');
    const knowing = await acquire(other, freshName(), {});
    proxy.heal();
    const lease = await asked;
    await knowing.release();
    const until = performance.now() + 100;
    while (performance.now() < until) {
      expect(await acquire(other, name, { waitMs: 0 }).catch(() => 'busy')).toBe('busy');
    }
    expect(await lease.release()).toBe('released');
  });

  test('a waiter behind one that was served by polling still notices an expiry', async () => {
    paceClock(server);
    const [x, w, p] = [
      new Holdfast(client(), { prefix: false }),
      new Holdfast(client(), { prefix: false }),
      new Holdfast(client(), { prefix: false }),
    ];
    const name = freshName();
    const options = { ttlMs: 400, waitMs: 30_000, renew: false };
    const queue = (length: number) => eventually(async () => (await queueLength(x, name)) === length);
    // These holders never release, as if they had crashed. The first lease lasts until all the others are
    // queued.
    await acquire(x, name, { ...options, ttlMs: 4_000 });
    const first = acquire(w, name, options);
    await queue(1);
    const other = acquire(p, name, options);
    await queue(2);
    const second = acquire(w, name, options);
    await queue(3);
    await (await first).release();
    await other;
    const { ms, value } = await took(second);
    expect(ms).toBeLessThan(2_000);
    await value.release();
    await Promise.all([x, w, p].map((one) => one.close()));
  });
});
