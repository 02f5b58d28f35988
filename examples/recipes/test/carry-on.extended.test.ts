import { describe, expect, it } from 'vitest';
import { eventually } from '../../../packages/testkit/src/index.ts';
import { SHORT_TTL, startFleet } from './harness/fleet.ts';
import { burst, tally } from './harness/traffic.ts';

const IMAGE = { value: 'image' };
/** For tests that expect the lock: on a busy machine, a healthy server can take over 500 ms to reply. */
const PATIENT = { 'carry-on': { MAX_OUTAGE_MS: 20_000 } };

describe.concurrent('carrying on without Redis', () => {
  it.for(['READONLY', 'OOM', 'an outage'] as const)(
    'renders each of 90 requests once during %s',
    async (fault) => {
      await using fleet = await startFleet('carry-on');
      const heal = await fleet.fault(fault);
      const replies = await burst(fleet, 30, (replica) => replica.call('render'));
      await heal();
      expect(tally(replies.map(({ value }) => value))).toEqual({ image: 90 });
      await eventually(() => fleet.replicas[0].worker.stderr.includes('Running without the lock'));
      expect(tally(fleet.journal.outcomes())).toEqual({ done: 90 });
    },
  );

  it('renders for callers that are waiting when the server dies, and lets the holder finish', async () => {
    await using fleet = await startFleet('carry-on', {
      options: SHORT_TTL,
      constants: { 'carry-on': { MAX_OUTAGE_MS: 4_000, TIMEOUT_MS: 60_000, MAX_HOLD_MS: 60_000 } },
    });
    const [first, ...rest] = fleet.replicas;
    const holding = first.call('render', { until: 'finish' });
    await fleet.journal.started();
    const waiting = Promise.all(rest.map((replica) => replica.call('render')));
    await fleet.queued('thumbnail', 2);
    await fleet.server.kill9();
    // That takes longer than the TTL, so the holder has lost its lease by then.
    expect(await waiting).toEqual([IMAGE, IMAGE]);
    first.open('finish');
    expect(await holding).toEqual(IMAGE);
    expect(fleet.journal.outcomes()).toEqual(['done', 'done', 'done']);
  });

  it.for(['READONLY', 'OOM', 'an outage'] as const)(
    'does not repeat work that itself fails on %s',
    async (fault) => {
      await using fleet = await startFleet('carry-on', {
        constants: PATIENT,
        options: { commandTimeoutMs: 1_500 },
      });
      const [first] = fleet.replicas;
      const reply = first.call('renderAndCount', { until: 'count' });
      await fleet.journal.started();
      const heal = await fleet.fault(fault);
      first.open('count');
      expect((await reply).error?.code).toBe(
        fault === 'an outage' ? 'HOLDFAST_CONNECTION' : 'HOLDFAST_SERVER_REFUSED',
      );
      await heal();
      expect(fleet.journal.outcomes()).toEqual(['done']);
    },
  );

  it('does not repeat work that throws a Holdfast error synchronously, or work that hangs', async () => {
    await using fleet = await startFleet('carry-on', { constants: { 'carry-on': { TIMEOUT_MS: 2_000 } } });
    const [first, second, third] = fleet.replicas;
    expect(await first.call('throwSynchronously')).toMatchObject({
      error: { message: 'thrown by the work' },
    });
    expect(fleet.journal.events('called')).toHaveLength(1);
    expect(await second.call('render', { until: 'never' })).toMatchObject({ error: { name: 'AbortError' } });
    expect(await third.call('render')).toEqual(IMAGE);
    expect(fleet.journal.outcomes()).toEqual(['aborted', 'done']);
  });

  it('keeps to the lock while Redis is healthy, also in a replica that is shutting down', async () => {
    // The holder has to outlast a shutdown that waits 12.5 s for the lock, and the start of a new replica.
    const constants = { 'carry-on': { ...PATIENT['carry-on'], TIMEOUT_MS: 60_000 } };
    await using fleet = await startFleet('carry-on', { constants });
    const [first, second] = fleet.replicas;
    const holding = first.call('render', { until: 'finish' });
    await fleet.journal.started();
    const dropped = second.call('render');
    await fleet.queued('thumbnail', 1);
    await second.terminate();
    expect(await dropped).toMatchObject({ error: { code: 'HOLDFAST_CLOSED' } });
    fleet.replicas[1] = await fleet.start();
    const waiting = burst(fleet, 10, (replica) => replica.call('render', { ms: 5 }));
    first.open('finish');
    await Promise.all([holding, waiting]);
    expect(tally(fleet.journal.outcomes())).toEqual({ done: 31 });
    expect(fleet.journal.peak()).toBe(1);
  });
});
