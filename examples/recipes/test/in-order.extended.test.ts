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

  it('keeps it for a message that arrives as Redis dies', NIGHTLY, async () => {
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
    expectOrder(fleet, 21);
  });
});
