import { describe, expect, it } from 'vitest';
import { eventually } from '../../../packages/testkit/src/index.ts';
import { SHORT_TTL, startFleet } from './harness/fleet.ts';
import type { Replica } from './harness/replica.ts';
import { burst, tally, trafficDuring } from './harness/traffic.ts';

async function get(replica: Replica, plan?: object): Promise<string> {
  const { value, error } = await replica.call<{ status: number; body: string }>('get', plan);
  return value ? `${value.status} ${value.body}` : `500 ${error?.name}`;
}

describe.concurrent('overload', () => {
  it('sheds all of a burst that does not fit into the queues, and serves the rest', async () => {
    await using fleet = await startFleet('overload', { env: { WAIT_MS: '60000' } });
    const [first] = fleet.replicas;
    const running = Promise.all([1, 2].map(() => get(first, { until: 'finish' })));
    await fleet.journal.started(2);
    let answered = 0;
    const replies = burst(fleet, 100, (replica) => get(replica, { ms: 10 }).finally(() => answered++));
    await eventually(() => answered >= 288);
    first.open('finish');
    expect(tally([...(await running), ...(await replies)])).toEqual({
      '200 page': 14,
      '503 HOLDFAST_QUEUE_FULL': 288,
    });
    expect(fleet.journal.peak()).toBe(2);
  });

  it('renders a page or responds with 503 during a rolling restart', async () => {
    await using fleet = await startFleet('overload');
    const replies = await trafficDuring(
      fleet,
      (replica) => get(replica, { ms: 100 }),
      () => fleet.rollingRestart(),
    );
    // A request that was sent to a process just as it exited is the load balancer's to retry.
    expect(replies.filter((reply) => !/^(200|503|500 Exited)/.test(reply))).toEqual([]);
    expect(tally(fleet.journal.outcomes())).toEqual({ done: tally(replies)['200 page'] });
    expect(fleet.journal.peak()).toBeLessThanOrEqual(2);
  });

  it('serves again after a replica is killed with both permits', async () => {
    await using fleet = await startFleet('overload', { options: SHORT_TTL });
    const [first, second] = fleet.replicas;
    for (const _ of [1, 2]) void get(first, { until: 'never' });
    await fleet.journal.started(2);
    expect(await get(second)).toBe('503 HOLDFAST_ACQUIRE_TIMEOUT');
    await first.kill();
    await eventually(async () => (await get(second)) === '200 page');
  });

  it('does not disguise a render that hangs or throws as overload, and recovers', async () => {
    await using fleet = await startFleet('overload', {
      env: { MAX_HOLD_MS: '3000', WAIT_MS: '60000' },
    });
    const [first, second, third] = fleet.replicas;
    expect(tally(await Promise.all([1, 2].map(() => get(first, { until: 'never' }))))).toEqual({
      '500 AbortError': 2,
    });
    expect(await get(second, { throws: 'bad template' })).toBe('500 Error');
    expect(await get(third)).toBe('200 page');
  });

  it('serves a page that was finished after its permit was lost', async () => {
    await using fleet = await startFleet('overload', {
      env: { MAX_HOLD_MS: '2000', WAIT_MS: '60000' },
    });
    expect(await get(fleet.replicas[0], { ms: 3_000, ignoresSignal: true })).toBe('200 page');
  });

  it.for(['READONLY', 'OOM'] as const)('responds with 503 during %s, and recovers', async (fault) => {
    await using fleet = await startFleet('overload');
    const heal = await fleet.fault(fault);
    const replies = await burst(fleet, 20, (replica) => get(replica));
    // A full server still grants a permit that shares a script call with a release, so some pages may render.
    const pages = fault === 'OOM' ? fleet.journal.outcomes().length : 0;
    expect(replies.filter((reply) => !reply.startsWith('503'))).toEqual(Array(pages).fill('200 page'));
    expect(replies).toContain('503 HOLDFAST_SERVER_REFUSED');
    expect(fleet.journal.peak()).toBeLessThanOrEqual(2);
    await heal();
    await eventually(async () => (await get(fleet.replicas[0])) === '200 page');
  });
});
