import { describe, expect, it } from 'vitest';
import { eventually } from '../../../packages/testkit/src/index.ts';
import { SHORT_TTL, startFleet } from './harness/fleet.ts';
import { burst, tally } from './harness/traffic.ts';

const ENDLESS = { until: 'never' };
const [ANSWERED, REPLACED] = [{ value: 'answered' }, { value: 'replaced' }];

describe.concurrent('a new message stops the running answer', () => {
  it('starts the newest message only after the old answer has stopped, and skips those between', async () => {
    await using fleet = await startFleet('latest-answer');
    const { journal } = fleet;
    const [first, second, third] = fleet.replicas;
    const old = first.call('message', 'old', ENDLESS, { until: 'saved' });
    await journal.started();
    const between = second.call('message', 'between');
    await journal.started(1, 'old: clean-up');
    const newest = third.call('message', 'newest');
    expect(await between).toEqual(REPLACED);
    await fleet.queued('answer:chat', 1);
    first.open('saved');
    expect([await old, await newest]).toEqual([REPLACED, ANSWERED]);
    expect(journal.runs().map(({ job }) => job)).toEqual(['old', 'old: clean-up', 'newest']);
    expect(journal.peak()).toBe(1);
  });

  it('leaves one answer running after 30 messages at once', async () => {
    await using fleet = await startFleet('latest-answer');
    let settled = 0;
    const replies = burst(fleet, 10, (replica, n) =>
      replica.call('message', String(n), { until: 'finish' }).finally(() => settled++),
    );
    await eventually(() => settled === 29 && fleet.journal.outcomes().includes('running'));
    for (const replica of fleet.replicas) replica.open('finish');
    expect(tally((await replies).map(({ value }) => value))).toEqual({ replaced: 29, answered: 1 });
    expect(fleet.journal.peak()).toBe(1);
  });

  it('stops the answer of a draining replica, and gets past a killed and a paused one', async () => {
    await using fleet = await startFleet('latest-answer', { options: SHORT_TTL });
    const { journal } = fleet;
    const [first, second, third] = fleet.replicas;
    void first.call('message', 'draining', ENDLESS);
    await journal.started();
    await first.terminate();
    void second.call('message', 'killed', ENDLESS);
    await journal.started(2);
    expect(await first.exited).toEqual({ code: 0, signal: null });
    await second.kill();
    const paused = third.call('message', 'paused', ENDLESS);
    await journal.started(3);
    expect(journal.peak()).toBe(1);
    process.kill(third.worker.pid, 'SIGSTOP');
    expect(await (await fleet.start()).call('message', 'last')).toEqual(ANSWERED);
    process.kill(third.worker.pid, 'SIGCONT');
    await paused;
    expect(journal.outcomes()).toEqual(['aborted', 'killed', 'aborted', 'done']);
    const tokens = journal.events('token').map(({ fencingToken }) => Number(fencingToken));
    expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
  });

  it('stops an answer in an outage, and answers the message that came meanwhile', async () => {
    await using fleet = await startFleet('latest-answer', { options: SHORT_TTL });
    const [first, second] = fleet.replicas;
    const old = first.call('message', 'old', ENDLESS);
    await fleet.journal.started();
    const heal = await fleet.fault('an outage');
    const next = second.call('message', 'next');
    await eventually(() => fleet.journal.outcomes()[0] === 'aborted');
    await heal();
    await old;
    expect(await next).toEqual(ANSWERED);
    expect(fleet.journal.peak()).toBe(1);
  });

  it('rejects a message during OOM without stopping the answer, and reports a failed answer', async () => {
    await using fleet = await startFleet('latest-answer', { options: { ttlMs: 600_000 } });
    const [first, second] = fleet.replicas;
    const old = first.call('message', 'old', { until: 'fail', throws: 'the model is overloaded' });
    await fleet.journal.started();
    const heal = await fleet.fault('OOM');
    expect(await second.call('message', 'refused')).toHaveProperty('error');
    await heal();
    first.open('fail');
    expect(await old).toMatchObject({ error: { message: 'the model is overloaded' } });
    expect(await second.call('message', 'next')).toEqual(ANSWERED);
    expect(fleet.journal.outcomes()).toEqual(['failed', 'done']);
  });

  it('does not start beside an answer that ignores its signal', async () => {
    await using fleet = await startFleet('latest-answer', { options: { ttlMs: 600_000 } });
    const [first, second] = fleet.replicas;
    const old = first.call('message', 'old', { until: 'finish', ignoresSignal: true });
    await fleet.journal.started();
    const next = second.call('message', 'next');
    await fleet.queued('answer:chat', 1);
    first.open('finish');
    await old;
    expect(await next).toEqual(ANSWERED);
    expect(fleet.journal.peak()).toBe(1);
  });

  it('gives up after WAIT_MS, and ends an answer that hangs after MAX_HOLD_MS', async () => {
    const constants = { 'latest-answer': { POLL_MS: 20, WAIT_MS: 3_000, MAX_HOLD_MS: 12_000 } };
    await using fleet = await startFleet('latest-answer', { constants });
    const [first, second] = fleet.replicas;
    void first.call('message', 'old', { ...ENDLESS, ignoresSignal: true });
    await fleet.journal.started();
    expect(await second.call('message', 'early')).toMatchObject({ error: { name: 'AcquireTimeoutError' } });
    await eventually(() => fleet.journal.events('lost').length > 0);
    const locks = async () => (await fleet.server.command('KEYS', 'lock:answer:*')) as string[];
    await eventually(async () => (await locks()).length === 0, { what: 'the end of the cooldown' });
    expect(await second.call('message', 'late')).toEqual(ANSWERED);
  });
});
