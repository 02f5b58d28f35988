import { describe, expect, it } from 'vitest';
import { eventually } from '../../../packages/testkit/src/index.ts';
import { SHORT_TTL, startFleet } from './harness/fleet.ts';
import { burst, tally, trafficDuring } from './harness/traffic.ts';

describe.concurrent('skip if running', () => {
  it('neither overlaps nor cuts off an import during a rolling restart', async () => {
    await using fleet = await startFleet('skip-if-running');
    const ticks = await trafficDuring(
      fleet,
      (replica) => replica.call('tick', { ms: 300 }),
      () => fleet.rollingRestart(),
    );
    const imported = ticks.filter(({ value }) => value === 'imported');
    expect(imported.length).toBeGreaterThan(0);
    expect(fleet.journal.outcomes()).toEqual(imported.map(() => 'done'));
    expect(fleet.journal.peak()).toBe(1);
  });

  it('skips 300 ticks while a replica that is shutting down finishes its import', async () => {
    await using fleet = await startFleet('skip-if-running');
    const [first] = fleet.replicas;
    const running = first.call('tick', { until: 'finish' });
    await fleet.journal.started();
    await first.terminate();
    const ticks = await burst(fleet, 100, (replica) => replica.call('tick'));
    expect(tally(ticks.map(({ value }) => value))).toEqual({ skipped: 300 });
    first.open('finish');
    expect(await running).toEqual({ value: 'imported' });
    expect(fleet.journal.outcomes()).toEqual(['done']);
  });

  it('imports again after the importer is killed', async () => {
    await using fleet = await startFleet('skip-if-running', { options: SHORT_TTL });
    const [first, second] = fleet.replicas;
    void first.call('tick', { until: 'never' });
    await fleet.journal.started();
    await first.kill();
    await eventually(async () => (await second.call('tick')).value === 'imported');
    expect(fleet.journal.outcomes()).toEqual(['killed', 'done']);
  });

  it('aborts a hung import, reports one that throws, and imports again', async () => {
    await using fleet = await startFleet('skip-if-running', {
      constants: { 'skip-if-running': { MAX_HOLD_MS: 3_000 } },
    });
    const [first, second, third] = fleet.replicas;
    expect(await first.call('tick', { until: 'never' })).toEqual({ value: 'failed' });
    await eventually(async () => (await second.call('tick', { throws: 'bad row' })).value === 'failed');
    await eventually(() => second.worker.stderr.includes('bad row'));
    expect(await third.call('tick')).toEqual({ value: 'imported' });
    expect(fleet.journal.outcomes()).toEqual(['aborted', 'failed', 'done']);
  });

  it.for(['READONLY', 'OOM'] as const)(
    'reports %s as a failure, not as a skip, and recovers',
    async (fault) => {
      await using fleet = await startFleet('skip-if-running');
      const heal = await fleet.fault(fault);
      const ticks = await burst(fleet, 1, (replica) => replica.call('tick'));
      expect(tally(ticks.map(({ value }) => value))).toEqual({ failed: 3 });
      await heal();
      await eventually(async () => (await fleet.replicas[0].call('tick')).value === 'imported');
      expect(fleet.journal.outcomes()).toEqual(['done']);
    },
  );
});
