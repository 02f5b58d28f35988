import { describe, expect, it } from 'vitest';
import { eventually } from '../../../packages/testkit/src/index.ts';
import { SHORT_TTL, startFleet } from './harness/fleet.ts';
import { burst, tally } from './harness/traffic.ts';
import { OAuthProvider } from './support/oauth-provider.ts';

describe.concurrent('token refresh', () => {
  it('refreshes once per expiry for 900 concurrent callers', async () => {
    await using fleet = await startFleet('token-refresh');
    for (const expiry of [1, 2]) {
      await fleet.server.command('DEL', 'crm:token');
      const replies = await burst(fleet, 300, (replica) => replica.call('token', { ms: 50 }));
      const { replica } = await fleet.journal.started(expiry);
      expect(tally(replies.map(({ value }) => value))).toEqual({ [`token of ${replica}`]: 900 });
    }
    expect(fleet.journal.outcomes()).toEqual(['done', 'done']);
  });

  it('replaces a revoked token once, although 90 requests get their 401 at different times', async () => {
    await using fleet = await startFleet('token-refresh');
    using provider = await OAuthProvider.start();
    await fleet.replicas[0].call('request', provider.url);
    provider.revoke();
    provider.holdsReplies = true;
    let answered = 0;
    const replies = burst(fleet, 30, (replica) =>
      replica.call('request', provider.url).finally(() => answered++),
    );
    const { heldRejections, heldRefreshes } = provider;
    await eventually(() => heldRejections.length === 90);
    const reject = (count: number) => heldRejections.splice(0, count).map((send) => send());

    // A third of them are rejected before the refresh, and a third during it.
    reject(30);
    await eventually(() => heldRefreshes.length > 0);
    reject(30);
    provider.holdsReplies = false;
    for (const send of heldRefreshes) send();
    // Each of the others is rejected once all earlier ones have been repeated with the new token.
    while (heldRejections.length > 0) {
      await eventually(() => answered === 90 - heldRejections.length);
      reject(1);
    }

    expect(tally((await replies).map(({ value }) => value))).toEqual({ '200 contacts': 90 });
    expect(provider.rotations).toBe(2); // the first token, and its replacement
  });

  it('returns a second 401 to the caller', async () => {
    await using fleet = await startFleet('token-refresh');
    using provider = await OAuthProvider.start();
    provider.rejectsAll = true;
    expect(await fleet.replicas[0].call('request', provider.url)).toEqual({ value: '401 invalid_token' });
    expect(provider.rotations).toBe(2);
  });

  it('stores the token of a replica that is told to stop during the refresh', async () => {
    await using fleet = await startFleet('token-refresh');
    const [first, ...rest] = fleet.replicas;
    void first.call('token', { until: 'finish' });
    await fleet.journal.started();
    await first.terminate();
    const others = Promise.all(rest.map((replica) => replica.call('token')));
    first.open('finish');
    expect(await others).toEqual(Array(2).fill({ value: `token of ${first.name}` }));
    expect(await first.exited).toEqual({ code: 0, signal: null });
    expect(fleet.journal.outcomes()).toEqual(['done']);
  });

  it('gives every caller the token of a refresh that takes longer than the default wait', async () => {
    await using fleet = await startFleet('token-refresh');
    const replies = await burst(fleet, 2, (replica) => replica.call('token', { ms: 18_000 }));
    const { replica } = await fleet.journal.started();
    expect(replies).toEqual(Array(6).fill({ value: `token of ${replica}` }));
    expect(fleet.journal.outcomes()).toEqual(['done']);
  });

  it('finishes a refresh whose lease is lost in an outage', async () => {
    await using fleet = await startFleet('token-refresh', {
      constants: { 'token-refresh': { TTL_MS: SHORT_TTL.ttlMs } },
    });
    const [first, second] = fleet.replicas;
    void first.call('token', { until: 'finish' });
    await fleet.journal.started();
    const heal = await fleet.fault('an outage');
    await eventually(() => fleet.journal.events('lost').length > 0);
    first.open('finish');
    await heal();
    await eventually(() => fleet.server.command('EXISTS', 'crm:token'));
    expect(await second.call('token')).toEqual({ value: `token of ${first.name}` });
    expect(fleet.journal.outcomes()).toEqual(['done']);
  });

  it.for(['killed', 'failed', 'aborted'] as const)(
    'refreshes once more after a refresh that ends as "%s"',
    async (outcome) => {
      const short = {
        killed: { TTL_MS: SHORT_TTL.ttlMs },
        failed: {},
        aborted: { TIMEOUT_MS: 3_000, MAX_HOLD_MS: 70_000 },
      };
      await using fleet = await startFleet('token-refresh', {
        constants: { 'token-refresh': short[outcome] },
      });
      const [first, ...rest] = fleet.replicas;
      const own = first.call('token', { until: 'fail', throws: 'invalid_grant' });
      await fleet.journal.started();
      const others = Promise.all(rest.map((replica) => replica.call('token')));
      if (outcome === 'killed') await first.kill();
      if (outcome === 'failed') first.open('fail');
      const { replica } = await fleet.journal.started(2);
      expect(await others).toEqual(Array(2).fill({ value: `token of ${replica}` }));
      expect(await own).toHaveProperty('error');
      expect(fleet.journal.outcomes()).toEqual([outcome, 'done']);
    },
  );

  it.for(['READONLY', 'OOM'] as const)('does not spend the refresh token during %s', async (fault) => {
    await using fleet = await startFleet('token-refresh', {
      constants: { 'token-refresh': { MAX_HOLD_MS: 3_000 } },
    });
    const heal = await fleet.fault(fault);
    const replies = await burst(fleet, 10, (replica) => replica.call('token'));
    expect(replies.filter(({ error }) => !error)).toEqual([]);
    await heal();
    expect(await fleet.replicas[0].call('token')).toHaveProperty('value');
    expect(fleet.journal.outcomes()).toEqual(['done']);
  });

  it('refreshes again after CACHE_MS', async () => {
    await using fleet = await startFleet('token-refresh', {
      constants: { 'token-refresh': { CACHE_MS: 2_000 } },
    });
    await eventually(() => fleet.replicas[0].call('token').then(() => fleet.journal.runs().length > 1));
    const [first, second] = fleet.journal.runs();
    expect(Number(second?.start) - Number(first?.end)).toBeGreaterThan(1_998);
  });
});
