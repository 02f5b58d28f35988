import { describe, expect, it } from 'vitest';
import { startFleet } from './harness/fleet.ts';
import { burst, trafficDuring } from './harness/traffic.ts';

const PATIENT = {
  options: { waitMs: 60_000 },
  constants: { 'cache-fill': { KEEP_MS: 600_000, MAX_HOLD_MS: 60_000 } },
};

describe.concurrent('invalidation after a write', () => {
  it('shows each write in every process with one query, even if the update rejects', async () => {
    await using fleet = await startFleet('invalidation', PATIENT);
    const readEverywhere = () => burst(fleet, 10, (replica) => replica.call('read'));
    expect(await readEverywhere()).toEqual(Array(30).fill({ value: 0 }));
    await fleet.replicas[0].call('write');
    expect(await readEverywhere()).toEqual(Array(30).fill({ value: 1 }));
    expect(await fleet.replicas[1].call('write', 'the reply was lost')).toMatchObject({
      error: { message: 'the reply was lost' },
    });
    expect(await readEverywhere()).toEqual(Array(30).fill({ value: 2 }));
    expect(fleet.journal.outcomes()).toEqual(['done', 'done', 'done']);
  });

  it('does not give later readers the result of a query that began before the write', async () => {
    await using fleet = await startFleet('invalidation', PATIENT);
    const [reader, writer] = fleet.replicas;
    const early = reader.call('read', { until: 'finish' });
    await fleet.journal.started();
    await writer.call('write');
    const later = burst(fleet, 1, (replica) => replica.call('read'));
    await fleet.queued('product:1', 2);
    reader.open('finish');
    expect(await early).toEqual({ value: 0 });
    expect(await later).toEqual(Array(3).fill({ value: 1 }));
    expect(fleet.journal.outcomes()).toEqual(['done', 'done']);
    expect(fleet.journal.peak()).toBe(1);
  });

  it('never serves a price older than a completed write during a rolling restart', async () => {
    await using fleet = await startFleet('invalidation', PATIENT);
    let written = 0;
    const reads: { atLeast: number; price: number }[] = [];
    await trafficDuring(
      fleet,
      async (replica, n) => {
        const atLeast = written;
        const isWrite = n % 4 === 0;
        const { value } = await (isWrite
          ? replica.call<number>('write')
          : replica.call<number>('read', { ms: 20 }));
        if (value === undefined) return;
        if (isWrite) written = Math.max(written, value);
        else reads.push({ atLeast, price: value });
      },
      () => fleet.rollingRestart(),
    );
    expect(reads.some(({ atLeast }) => atLeast > 0)).toBe(true);
    expect(reads.filter(({ atLeast, price }) => price < atLeast)).toEqual([]);
  });
});
