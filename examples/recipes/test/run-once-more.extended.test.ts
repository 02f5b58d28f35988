import { describe, expect, it } from 'vitest';
import { eventually } from '../../../packages/testkit/src/index.ts';
import { type Fleet, SHORT_TTL, startFleet } from './harness/fleet.ts';
import { burst, trafficDuring } from './harness/traffic.ts';

const CATCH_UP_SOON = { 'run-once-more': { CATCH_UP_MS: 1_000 } };

/** Waits for a successful run that started after the last change. */
function synced({ journal }: Fleet) {
  const changedAt = Number(journal.events('change').at(-1)?.t) / 1e6;
  const covering = () => journal.runs().some(({ start, outcome }) => start > changedAt && outcome === 'done');
  return eventually(covering, { withinMs: 45_000, what: 'a sync of the last change' });
}

const settled = (fleet: Fleet) => burst(fleet, 1, (replica) => replica.call('settled'));

describe.concurrent('run once more', () => {
  it('covers 900 changes during a run with one further run per process', async () => {
    await using fleet = await startFleet('run-once-more');
    const [first] = fleet.replicas;
    await first.call('change', { until: 'finish' });
    await fleet.journal.started();
    await burst(fleet, 300, (replica) => replica.call('change'));
    await fleet.queued('sync', 3);
    first.open('finish');
    await settled(fleet);
    expect(fleet.journal.outcomes()).toEqual(['done', 'done', 'done', 'done']);
    expect(fleet.journal.peak()).toBe(1);
  });

  it('syncs the last change after a rolling restart', async () => {
    await using fleet = await startFleet('run-once-more');
    await trafficDuring(
      fleet,
      (replica) => replica.call('change'),
      () => fleet.rollingRestart(),
    );
    await synced(fleet);
    expect(fleet.journal.peak()).toBe(1);
  });

  it.for(['terminate', 'kill'] as const)('makes up for a queued run that is dropped by a %s', async (end) => {
    await using fleet = await startFleet('run-once-more', { constants: CATCH_UP_SOON, options: SHORT_TTL });
    const [first] = fleet.replicas;
    await first.call('change', { until: 'finish' });
    await eventually(() =>
      fleet.journal.runs().some((run) => run.replica === first.name && run.outcome === 'running'),
    );
    await first.call('change');
    await first[end]();
    first.open('finish');
    await synced(fleet);
  });

  it('makes up for a run that throws, and for one that hangs', async () => {
    const constants = { 'run-once-more': { CATCH_UP_MS: 1_000, MAX_HOLD_MS: 3_000 } };
    await using fleet = await startFleet('run-once-more', { constants });
    const [first] = fleet.replicas;
    for (const [plan, outcome] of [
      [{ throws: 'bad gateway' }, 'failed'],
      [{ until: 'never' }, 'aborted'],
    ] as const) {
      await first.call('change', plan);
      await eventually(() => fleet.journal.outcomes().includes(outcome));
      const runs = fleet.journal.runs().length;
      await eventually(() => fleet.journal.outcomes().slice(runs).includes('done'));
    }
  });

  it.for(['READONLY', 'OOM'] as const)(
    'syncs the changes made during %s, without a backlog',
    async (fault) => {
      await using fleet = await startFleet('run-once-more');
      const heal = await fleet.fault(fault);
      await burst(fleet, 100, (replica) => replica.call('change'));
      await eventually(() => fleet.journal.events('warning').length >= 3);
      await heal();
      await synced(fleet);
      await settled(fleet);
      expect(fleet.journal.runs().length).toBeLessThanOrEqual(6);
    },
  );
});
