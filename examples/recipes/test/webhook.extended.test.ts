import { describe, expect, it } from 'vitest';
import { SHORT_TTL, startFleet } from './harness/fleet.ts';
import { burst, tally, trafficDuring } from './harness/traffic.ts';

const PATIENT = { options: { waitMs: 60_000 } };
const PAID = { value: { status: 200, cents: `bigint ${2n ** 64n}` } };
const TRY_AGAIN = { value: { status: 503 } };

describe.concurrent('idempotent webhook', () => {
  it('charges once for concurrent and later duplicates, with a BigInt in the receipt', async () => {
    await using fleet = await startFleet('webhook', PATIENT);
    for (let round = 0; round < 2; round++)
      expect(await burst(fleet, 10, (replica) => replica.call('deliver', 'a', { ms: 100 }))).toEqual(
        Array(30).fill(PAID),
      );
    expect(fleet.journal.outcomes()).toEqual(['done']);
  });

  it('charges once and answers 200 if the receipt cannot be encoded', async () => {
    await using fleet = await startFleet('webhook', PATIENT);
    for (let round = 0; round < 2; round++)
      expect(await burst(fleet, 2, (replica) => replica.call('deliver', 'a', {}, 'function'))).toEqual(
        Array(6).fill({ value: { status: 200 } }),
      );
    expect(fleet.journal.outcomes()).toEqual(['done']);
  });

  it('charges each event once during a rolling restart', async () => {
    await using fleet = await startFleet('webhook', PATIENT);
    const replies = await trafficDuring(
      fleet,
      (replica, n) => replica.call('deliver', String(Math.floor(n / 3)), { ms: 50 }),
      () => fleet.rollingRestart(),
    );
    const events = Array.from({ length: Math.ceil(replies.length / 3) }, (_, id) => String(id));
    for (const id of events) expect(await fleet.replicas[0].call('deliver', id)).toEqual(PAID);
    expect(tally(fleet.journal.runs().map(({ job, outcome }) => `${job} ${outcome}`))).toEqual(
      tally(events.map((id) => `webhook:${id} done`)),
    );
  });

  it('answers 503 for a failed attempt, and lets one duplicate charge', async () => {
    await using fleet = await startFleet('webhook', PATIENT);
    const [first, ...rest] = fleet.replicas;
    const own = first.call('deliver', 'a', { until: 'fail', throws: 'the bank is down' });
    await fleet.journal.started();
    const duplicates = Promise.all(rest.map((replica) => replica.call('deliver', 'a')));
    await fleet.queued('webhook:a', 2);
    first.open('fail');
    expect(await own).toEqual(TRY_AGAIN);
    expect(await duplicates).toEqual([PAID, PAID]);
    expect(await first.call('deliver', 'a')).toEqual(PAID);
    expect(fleet.journal.outcomes()).toEqual(['failed', 'done']);
  });

  it('repeats a charge with the same idempotency key after a crash', async () => {
    await using fleet = await startFleet('webhook', { options: { ...SHORT_TTL, ...PATIENT.options } });
    const [first, second] = fleet.replicas;
    void first.call('deliver', 'a', { until: 'never' });
    await fleet.journal.started();
    await first.kill();
    expect(await second.call('deliver', 'a')).toEqual(PAID);
    expect(fleet.journal.outcomes('webhook:a')).toEqual(['killed', 'done']);
  });

  it('aborts a charge that hangs', async () => {
    await using fleet = await startFleet('webhook', {
      ...PATIENT,
      constants: { webhook: { MAX_HOLD_MS: 3_000 } },
    });
    expect(await fleet.replicas[0].call('deliver', 'a', { until: 'never' })).toEqual(TRY_AGAIN);
    expect(await fleet.replicas[1].call('deliver', 'a')).toEqual(PAID);
    expect(fleet.journal.outcomes()).toEqual(['aborted', 'done']);
  });

  it('remembers an event for three weeks if KEEP_MS says so', async () => {
    await using fleet = await startFleet('webhook', {
      ...PATIENT,
      constants: { webhook: { KEEP_MS: 21 * 86_400_000 } },
    });
    for (const replica of fleet.replicas) expect(await replica.call('deliver', 'a')).toEqual(PAID);
    expect(fleet.journal.outcomes()).toEqual(['done']);
  });
});
