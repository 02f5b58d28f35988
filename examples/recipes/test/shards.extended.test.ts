import { describe, expect, it } from 'vitest';
import { eventually } from '../../../packages/testkit/src/index.ts';
import { type Fleet, SHORT_TTL, startFleet } from './harness/fleet.ts';
import { tally } from './harness/traffic.ts';

const NIGHTLY = { tags: ['extended', 'nightly'], timeout: 180_000 };
const FASTER = { constants: { shards: { BALANCE_MS: 200, RESTART_MS: 200 } } };
const shardsUpTo = (length: number) => Array.from({ length }, (_, n) => `shard ${n}`);

const running = ({ journal }: Fleet) => journal.runs().filter(({ outcome }) => outcome === 'running');

async function expectShares(fleet: Fleet, shares: number[]): Promise<void> {
  function state() {
    const runs = running(fleet);
    return {
      shares: Object.values(tally(runs.map(({ replica }) => replica))).sort(),
      shards: new Set(runs.map(({ job }) => job)),
    };
  }
  await expect
    .poll(state, { timeout: 45_000 })
    .toEqual({ shares, shards: new Set(shardsUpTo(shares.reduce((a, b) => a + b))) });
}

function expectNoOverlap({ journal }: Fleet): void {
  expect(journal.runs().filter(({ job }) => journal.peak(job) !== 1)).toEqual([]);
}

describe('spreading shards', () => {
  it('evens the shares out as workers leave and join', async () => {
    await using fleet = await startFleet('shards', FASTER);
    const [first] = fleet.replicas;
    await expectShares(fleet, [4, 4, 4]);
    await first.terminate();
    expect({ ...(await first.exited), stderr: first.worker.stderr }).toEqual({
      code: 0,
      signal: null,
      stderr: '',
    });
    await expectShares(fleet, [6, 6]);
    await fleet.start();
    await expectShares(fleet, [4, 4, 4]);
    expectNoOverlap(fleet);
  });

  it('recovers from failed work, a kill, an outage and lost data', NIGHTLY, async () => {
    await using fleet = await startFleet('shards', { ...FASTER, options: SHORT_TTL });
    await Promise.all([fleet.start(), fleet.start()]);
    await expectShares(fleet, [2, 2, 2, 3, 3]);
    fleet.replicas[0].open('fail');
    await eventually(() => fleet.journal.outcomes().includes('failed'));
    await fleet.replicas[1].kill();
    await expectShares(fleet, [3, 3, 3, 3]);

    const heal = await fleet.fault('an outage');
    await eventually(() => running(fleet).length === 0);
    await heal();
    await expectShares(fleet, [3, 3, 3, 3]);
    expectNoOverlap(fleet);

    const before = fleet.journal.runs().length;
    await fleet.server.command('FLUSHALL');
    await fleet.journal.started(before + 12);
    await expectShares(fleet, [3, 3, 3, 3]);
  });

  it.for([
    ['throws', { throws: 'wrong password' }],
    ['returns at once', {}],
  ] as const)('serves the other shards beside one whose work %s', async ([, plan]) => {
    await using fleet = await startFleet('shards', {
      ...FASTER,
      env: { PLANS: JSON.stringify({ 0: plan }) },
    });
    const { journal } = fleet;
    const healthy = () => running(fleet).filter(({ job }) => job !== 'shard 0');
    const shares = () => Object.values(tally(healthy().map(({ replica }) => replica))).sort();
    await expect.poll(shares, { timeout: 45_000 }).toEqual([3, 4, 4]);
    const before = new Set(healthy().map(({ start }) => start));
    for (const replica of fleet.replicas) replica.open('fail');
    await eventually(() => healthy().filter(({ start }) => !before.has(start)).length === 11);
    await journal.started(journal.runs('shard 0').length + 1, 'shard 0');
    expectNoOverlap(fleet);
  });

  it('follows a higher and a lower number of shards', NIGHTLY, async () => {
    await using fleet = await startFleet('shards', FASTER);
    await expectShares(fleet, [4, 4, 4]);
    await fleet.deploy({ shards: { SHARDS: 16 } });
    await expectShares(fleet, [5, 5, 6]);
    await fleet.deploy({ shards: { SHARDS: 2 } });
    await expectShares(fleet, [1, 1]);
    expectNoOverlap(fleet);
  });
});
