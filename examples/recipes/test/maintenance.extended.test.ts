import { describe, expect, it } from 'vitest';
import { eventually } from '../../../packages/testkit/src/index.ts';
import { SHORT_TTL, startFleet } from './harness/fleet.ts';

describe.concurrent('maintenance mode', () => {
  it('turns new requests away, lets running ones finish, and ends with the job', async () => {
    await using fleet = await startFleet('maintenance');
    const [first, second, operator] = fleet.replicas;
    const running = [first, second].map((replica) => replica.call('request', { until: 'finish' }));
    await fleet.journal.started(2);
    const job = operator.call('maintain', { until: 'finish', throws: 'the job failed' });
    await eventually(async () => (await first.call('request')).value === false);
    first.open('finish');
    expect(await running[0]).toEqual({ value: true });
    expect(fleet.journal.runs('job')).toEqual([]);
    second.open('finish');
    const { start } = await fleet.journal.started(1, 'job');
    expect(await second.call('request')).toEqual({ value: false });
    expect(fleet.journal.runs('request').filter(({ end }) => end > start)).toEqual([]);
    operator.open('finish');
    expect(await job).toMatchObject({ error: { message: 'the job failed' } });
    expect(await second.call('request')).toEqual({ value: true });
  });

  it('outlasts a killed request, and ends if the job is killed', {
    tags: ['extended', 'nightly'],
  }, async () => {
    await using fleet = await startFleet('maintenance', { options: SHORT_TTL });
    const [first, second, operator] = fleet.replicas;
    void first.call('request', { until: 'never' });
    await fleet.journal.started();
    await first.kill();
    void operator.call('maintain', { until: 'never' });
    await fleet.journal.started(1, 'job');
    await operator.kill();
    await eventually(async () => (await second.call('request')).value);
    expect(fleet.journal.outcomes()).toEqual(['killed', 'killed', 'done']);
  });
});
