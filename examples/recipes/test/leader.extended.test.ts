import { describe, expect, it } from 'vitest';
import { eventually } from '../../../packages/testkit/src/index.ts';
import { type Fleet, SHORT_TTL, startFleet } from './harness/fleet.ts';

const tokensOf = ({ journal }: Fleet) =>
  journal.events('round').map(({ fencingToken }) => Number(fencingToken));

async function leaderOf(fleet: Fleet) {
  const round = await eventually(() => fleet.journal.events('round').at(-1));
  return { leader: fleet.replicaOf(round), token: Number(round.fencingToken) };
}

/** The relay goes on in a later term, and there never were two relays or a round of a past term. */
async function expectRelayAfter(fleet: Fleet, token: number): Promise<void> {
  await eventually(() => tokensOf(fleet).some((later) => later > token), {
    withinMs: 45_000,
    what: 'a later term',
  });
  const tokens = tokensOf(fleet);
  expect(tokens).toEqual(tokens.toSorted((a, b) => a - b));
  expect(fleet.journal.peak()).toBe(1);
}

describe.concurrent('leader', () => {
  it('keeps one relay going through a rolling restart', async () => {
    await using fleet = await startFleet('leader');
    const { token } = await leaderOf(fleet);
    await fleet.rollingRestart();
    await eventually(async () => fleet.replicas.includes((await leaderOf(fleet)).leader));
    await expectRelayAfter(fleet, token);
    expect(fleet.journal.outcomes()).not.toContain('killed');
  });

  it('replaces a killed leader', async () => {
    await using fleet = await startFleet('leader', { options: SHORT_TTL });
    const { leader, token } = await leaderOf(fleet);
    await leader.kill();
    await expectRelayAfter(fleet, token);
  });

  it.for([
    { what: 'throws', plan: { throws: 'broker down' } },
    { what: 'hangs', plan: { until: 'never' } },
  ])('replaces a leader whose relay $what, with a warning', async ({ plan }) => {
    await using fleet = await startFleet('leader', { constants: { leader: { MAX_ROUND_MS: 3_000 } } });
    const { leader, token } = await leaderOf(fleet);
    await leader.call('planNextRound', plan);
    await expectRelayAfter(fleet, token);
    await eventually(() =>
      fleet.journal.events('warning').some(({ code }) => code === 'HOLDFAST_LEADER_FAILED'),
    );
  });

  it('keeps its term if the relay returns at once, and the pause is longer than a round may take', async () => {
    const constants = { leader: { POLL_MS: 3_500, MAX_ROUND_MS: 3_000 } };
    await using fleet = await startFleet('leader', { constants });
    const { leader, token } = await leaderOf(fleet);
    await leader.call('planNextRound', { ms: 0 });
    await eventually(() => tokensOf(fleet).length >= 3, { withinMs: 45_000 });
    expect(new Set(tokensOf(fleet))).toEqual(new Set([token]));
  });

  it('stops relaying during READONLY, and resumes afterwards', async () => {
    await using fleet = await startFleet('leader', { options: SHORT_TTL });
    const { token } = await leaderOf(fleet);
    const heal = await fleet.fault('READONLY');
    await eventually(() =>
      fleet.journal.events('warning').some(({ code }) => code === 'HOLDFAST_LEADERSHIP_LOST'),
    );
    await heal();
    await expectRelayAfter(fleet, token);
  });

  it('keeps its leader during OOM for longer than the TTL', async () => {
    await using fleet = await startFleet('leader', { options: SHORT_TTL });
    const { token } = await leaderOf(fleet);
    await fleet.fault('OOM');
    await fleet.journal.started(fleet.journal.runs().length + 35);
    expect(new Set(tokensOf(fleet))).toEqual(new Set([token]));
  });
});
