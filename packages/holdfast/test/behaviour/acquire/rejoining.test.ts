/** When a queue is lost, all waiters return to their places, whatever else happens at that moment. */
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import { fromIoredis, Holdfast, type SubscriberEvents } from '../../../src/index.ts';
import { serversForFile, stoppedClock, TTL } from '../support/controlled.ts';
import { freshName } from '../support/server.ts';

const server = serversForFile();
/** Longer than the first waiter pauses between two polls. */
const POLL_MS = 1_500;
const KINDS = [
  { queue: 'queue', of: (holdfast: Holdfast, name: string) => holdfast.lock(name) },
  { queue: 'waiters', of: (holdfast: Holdfast, name: string) => holdfast.semaphore(name, { limit: 1 }) },
  { queue: 'turns', of: (holdfast: Holdfast, name: string) => holdfast.readWrite(name).write },
];

/** While it is closed, `passed` does not resolve. */
class Gate {
  private waiting: (() => void)[] | undefined;
  close(): void {
    this.waiting ??= [];
  }
  passed(): Promise<void> {
    return new Promise((resolve) => (this.waiting ? this.waiting.push(resolve) : resolve()));
  }
  open(): void {
    for (const resume of this.waiting ?? []) resume();
    this.waiting = undefined;
  }
}

describe.for(KINDS)('the waiters in a lost $queue key', ({ queue, of }) => {
  async function setUp() {
    const clock = stoppedClock();
    const redis = new Redis(server().url);
    const real = fromIoredis(redis);
    const subscribing = new Gate();
    const replies = new Map<string, Gate>();
    let subscriptions = 0;
    const send: typeof real.send = async (command) => {
      const reply = await real.send(command);
      for (const key of command.keys ?? []) await replies.get(key)?.passed();
      return reply;
    };
    const openSubscriber = async (events: SubscriberEvents) => {
      const subscriber = await real.openSubscriber(events);
      return {
        async subscribe(channel: string) {
          await subscribing.passed();
          await subscriber.subscribe(channel);
          subscriptions++;
        },
        unsubscribe: (channel: string) => subscriber.unsubscribe(channel),
        close: () => subscriber.close(),
      };
    };
    const client = Object.create(real, { send: { value: send }, openSubscriber: { value: openSubscriber } });
    const holdfast = new Holdfast(client, { prefix: false, ttlMs: TTL, waitMs: TTL, commandTimeoutMs: TTL });
    holdfast.on('warning', () => {});
    onTestFinished(async () => {
      for (const gate of [subscribing, ...replies.values()]) gate.open();
      await holdfast.close();
      redis.disconnect();
    });
    const idle = async () => {
      for (let i = 0; i < 10; i++) await new Promise(setImmediate).then(() => redis.ping());
    };
    subscribing.close();
    return {
      idle,
      subscribing,
      async subscribe() {
        const before = subscriptions;
        subscribing.open();
        await eventually(() => subscriptions > before, { everyMs: 1 });
        await idle();
      },
      async poll() {
        clock.advance(POLL_MS);
        await idle();
      },
      /** A taken name with that many waiters. */
      async queueOf(length: number) {
        const name = freshName();
        const key = `holdfast:{${name}}:${queue}:`;
        const gate = new Gate();
        replies.set(key, gate);
        const target = of(holdfast, name);
        await target.acquire();
        for (let i = 0; i < length; i++) target.acquire().catch(() => {});
        await idle();
        const entries = async () => (await server().command('ZRANGE', key, 0, -1)) as string[];
        return { replies: gate, entries, lose: () => server().command('DEL', key) };
      },
    };
  }

  test('rejoin although another name renews the subscription at that moment', async () => {
    const { idle, subscribing, subscribe, poll, queueOf } = await setUp();
    const ours = await queueOf(4);
    await poll();
    await ours.lose();
    await poll();
    ours.replies.close();
    await subscribe();
    const other = await queueOf(1);
    await other.lose();
    subscribing.close();
    await poll();
    ours.replies.open();
    await idle();
    await subscribe();
    expect(await ours.entries()).toHaveLength(4);
  });

  test('rejoin although a message overtakes the reply that shows the loss', async () => {
    const { idle, subscribe, poll, queueOf } = await setUp();
    await queueOf(1);
    await subscribe();
    const ours = await queueOf(4);
    const before = await ours.entries();
    await ours.lose();
    ours.replies.close();
    await poll();
    const fields = (before[0] ?? '').split(' ');
    await server().command('PUBLISH', fields.at(-1) ?? '', `${fields[0]} ask`);
    await idle();
    ours.replies.open();
    await idle();
    expect(await ours.entries()).toEqual(before);
  });
});
