import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { type Fleet, SHORT_TTL, startFleet } from './harness/fleet.ts';

const NIGHTLY = { tags: ['extended', 'nightly'] };
const upTo = (length: number) => Array.from({ length }, (_, n) => n);

function expectOrder({ journal }: Fleet, count: number): void {
  expect(journal.runs().map(({ job }) => Number(job))).toEqual(upTo(count));
  expect(journal.peak()).toBe(1);
}

describe.concurrent('messages in order', () => {
  it("keeps the order of a burst that outlasts the instance's waitMs, although handlers fail", async () => {
    await using fleet = await startFleet('in-order', { options: { waitMs: 100 } });
    const planOf = (n: number) => ({ ms: n % 10, throws: n % 7 === 0 ? 'failed' : undefined });
    await Promise.all(upTo(100).map((n) => fleet.replicas[0].call('receive', n, planOf(n))));
    expectOrder(fleet, 100);
  });

  it('keeps it behind a killed holder', NIGHTLY, async () => {
    await using fleet = await startFleet('in-order', { options: SHORT_TTL });
    const [first, second] = fleet.replicas;
    void first.call('receive', 0, { until: 'never' });
    await fleet.journal.started();
    await first.kill();
    await Promise.all(upTo(30).map((n) => second.call('receive', n + 1)));
    expectOrder(fleet, 31);
  });

  it('keeps it while Redis is silent for longer than commandTimeoutMs', NIGHTLY, async () => {
    await using fleet = await startFleet('in-order', { options: { ttlMs: 30_000 } });
    const replies = [fleet.replicas[0].call('receive', 0)];
    await replies[0];
    const heal = await fleet.fault('an outage');
    for (const n of upTo(20)) {
      replies.push(fleet.replicas[0].call('receive', n + 1));
      await sleep(250);
    }
    await heal();
    await Promise.all(replies);
    expectOrder(fleet, 21);
  });

  // The guide says that a call in flight can be overtaken.
  it('handles each message once and alone if Redis dies meanwhile', NIGHTLY, async () => {
    await using fleet = await startFleet('in-order');
    const [replica] = fleet.replicas;
    const replies = [replica.call('receive', 0)];
    await replies[0];
    fleet.server.stop();
    for (const n of upTo(20)) {
      replies.push(replica.call('receive', n + 1));
      await sleep(250);
      if (n === 0) await fleet.server.kill9();
    }
    await fleet.server.start();
    await Promise.all(replies);
    const handled = fleet.journal.runs().map(({ job }) => Number(job));
    expect(handled.sort((a, b) => a - b)).toEqual(upTo(21));
    expect(fleet.journal.peak()).toBe(1);
  });

  it('keeps it across processes', async () => {
    await using fleet = await startFleet('in-order');
    const replies = [fleet.replicas[0].call('receive', 0, { until: 'finish' })];
    await fleet.journal.started();
    for (const i of [1, 1, 0, 2, 2, 1, 0] as const) {
      replies.push(fleet.replicas[i].call('receive', replies.length));
      await fleet.queued('chat:7', replies.length - 1);
    }
    fleet.replicas[0].open('finish');
    await Promise.all(replies);
    expectOrder(fleet, 8);
  });

  it("handles messages that handlers pass to each other's chats, or to their own", async () => {
    await using fleet = await startFleet('in-order');
    const [a, b, c] = fleet.replicas;
    const replies = [a.call('forward', 'a', 'b'), b.call('forward', 'b', 'a'), c.call('forward', 'c', 'c')];
    await fleet.journal.started(3);
    for (const replica of fleet.replicas) replica.open('forward');
    expect(await Promise.all(replies)).toEqual(Array(3).fill({ value: 'handled' }));
  });

  it('goes on after a handler that hangs', async () => {
    await using fleet = await startFleet('in-order', { constants: { 'in-order': { MAX_HOLD_MS: 3_000 } } });
    const [replica] = fleet.replicas;
    await Promise.all([replica.call('receive', 0, { until: 'never' }), replica.call('receive', 1)]);
    expect(fleet.journal.outcomes()).toEqual(['aborted', 'done']);
  });
});
