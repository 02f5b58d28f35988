import { describe, expect, it } from 'vitest';
import { eventually } from '../../../packages/testkit/src/index.ts';
import { type Fleet, type Plan, SHORT_TTL, startFleet } from './harness/fleet.ts';

const SERVING = { value: 'serving' };

/** The first replica starts the migration, and the other two wait for it. */
async function bootAll(fleet: Fleet, plan: Plan) {
  const [first, ...rest] = fleet.replicas;
  const booted = first.call('boot', plan);
  await fleet.journal.started();
  const others = Promise.all(rest.map((replica) => replica.call('boot')));
  await fleet.queued('migrate', 2);
  return { first, booted, others };
}

describe.concurrent('migration at boot', () => {
  it('finishes a migration whose replica is told to stop, and does not repeat it', async () => {
    await using fleet = await startFleet('migration-at-boot');
    const { first, others } = await bootAll(fleet, { until: 'finish' });
    await first.terminate();
    first.open('finish');
    expect(await others).toEqual([SERVING, SERVING]);
    expect(await first.exited).toEqual({ code: 0, signal: null });
    expect(fleet.journal.outcomes()).toEqual(['done']);
  });

  it('lets another replica migrate after the first is killed', async () => {
    await using fleet = await startFleet('migration-at-boot', { options: SHORT_TTL });
    const { first, others } = await bootAll(fleet, { until: 'never' });
    await first.kill();
    expect(await others).toEqual([SERVING, SERVING]);
    expect(fleet.journal.outcomes()).toEqual(['killed', 'done']);
  });

  it('does not serve from a replica whose migration throws', async () => {
    await using fleet = await startFleet('migration-at-boot');
    const { first, booted, others } = await bootAll(fleet, { until: 'fail', throws: 'syntax error' });
    first.open('fail');
    expect(await booted).toMatchObject({ error: { message: 'syntax error' } });
    expect(await others).toEqual([SERVING, SERVING]);
    expect(fleet.journal.outcomes()).toEqual(['failed', 'done']);
  });

  it('aborts a hung migration, and lets the next replica try', async () => {
    const constants = { 'migration-at-boot': { MAX_HOLD_MS: 3_000 } };
    await using fleet = await startFleet('migration-at-boot', { constants });
    const [first, ...rest] = fleet.replicas;
    const booted = first.call('boot', { until: 'never' });
    await fleet.journal.started();
    expect(await Promise.all(rest.map((replica) => replica.call('boot')))).toEqual([SERVING, SERVING]);
    expect(await booted).toMatchObject({ error: { name: 'AbortError' } });
    expect(fleet.journal.outcomes()).toEqual(['aborted', 'done']);
  });

  it.for(['READONLY', 'OOM'] as const)('waits through %s, and then migrates once', async (fault) => {
    await using fleet = await startFleet('migration-at-boot');
    const heal = await fleet.fault(fault);
    const booted = Promise.all(fleet.replicas.map((replica) => replica.call('boot', { ms: 50 })));
    const retrying = () =>
      fleet.journal.events('warning').filter(({ code }) => code === 'HOLDFAST_STILL_TRYING');
    await eventually(() => retrying().length >= 3);
    expect(fleet.journal.runs()).toEqual([]);
    await heal();
    expect(await booted).toEqual([SERVING, SERVING, SERVING]);
    expect(fleet.journal.outcomes()).toEqual(['done']);
  });
});
