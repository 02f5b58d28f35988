import { startServer } from '@holdfast/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { connect, ioredisOf } from '../src/clients.ts';
import { startLink } from '../src/link/link.ts';
import { idealQueue } from '../src/open-loop/ideal-queue.ts';
import { scheduleOf } from '../src/parts/overload/schedule.ts';
import { mean } from '../src/stats.ts';

const heldFor10Ms = (at: number, name = 0) => ({ at, name, acquiredAt: 500, releasedAt: 510 });

test('the ideal queue charges one round trip per grant, for each name and permit', () => {
  const requests = [heldFor10Ms(1), heldFor10Ms(0), heldFor10Ms(2), heldFor10Ms(3, 1), heldFor10Ms(90)];
  const grants = (limit: number) => idealQueue(requests, limit, 2).map(({ acquiredAt }) => acquiredAt);
  expect(grants(1)).toEqual([2, 14, 26, 5, 92]);
  expect(grants(2)).toEqual([2, 3, 14, 5, 92]);
});

test('at 50 % load, the ideal mean wait is half the hold time, as in an M/D/1 queue', () => {
  const arrivals = scheduleOf({ perSecond: 50, runMs: 400_000, names: 1, skew: 0 }, 4);
  const served = idealQueue(
    arrivals.map(({ at }) => heldFor10Ms(at)),
    1,
    0,
  );
  expect(mean(served.map(({ at, acquiredAt }) => acquiredAt - at))).toBeCloseTo(5, 0);
});

test('a schedule is reproducible, and its names follow Zipf’s law', () => {
  const traffic = { perSecond: 4_000, runMs: 1_000, names: 10_000, skew: 1 };
  const arrivals = scheduleOf(traffic, 4);
  expect(arrivals).toEqual(scheduleOf(traffic, 4));
  for (const rank of [1, 2]) {
    const expected = 4_000 / 9.79 / rank;
    expect(Math.abs(arrivals.filter(({ name }) => name === rank - 1).length / expected - 1)).toBeLessThan(
      0.2,
    );
  }
});

test('the link delays every command, and keeps their order', { tags: ['extended'] }, async () => {
  await using server = await startServer();
  await using link = await startLink(server.port, 20);
  const client = await connect('ioredis6', link.ports.lan);
  onTestFinished(client.close);
  const calls = Array.from({ length: 50 }, async (_, i) => {
    const sentAt = performance.now();
    expect(await ioredisOf(client).incr('counter')).toBe(i + 1);
    expect(performance.now() - sentAt).toBeGreaterThanOrEqual(20);
  });
  await Promise.all(calls);
});
