/** During a deployment, the BullMQ workers of two versions serve the same lines. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { LAST_RELEASE, type Release, releaseOf, whyMissing } from '../../../testkit/src/index.ts';
import { startApp } from '../integrations/bullmq/app.ts';
import { Fleet, QUICK } from '../integrations/bullmq/fleet.ts';

const TENANTS = ['a', 'b', 'c'];

describe.skipIf(whyMissing(LAST_RELEASE.commit)).concurrent(`beside ${LAST_RELEASE.version}`, () => {
  let release: Release;
  beforeAll(async () => {
    release = await releaseOf(LAST_RELEASE.commit, 'bullmq');
  }, 120_000);
  afterAll(() => release[Symbol.dispose]());

  const optionsOf = (version: string) => (version === 'old' ? { release: release.module } : {});
  const DIRECTIONS = [
    ['old', 'new'],
    ['new', 'old'],
  ] as const;

  test.for(DIRECTIONS)('a backlog of the %s worker runs in both, and ends in the %s', async ([from, to]) => {
    await using app = await startApp();
    await using fleet = new Fleet(app);
    const blocker = await app.outside.semaphore('total', { limit: 4 }).acquire(4);
    const first = await fleet.start(optionsOf(from));
    const data = { limit: 2, total: 4, ms: 50 };
    for (const name of TENANTS) await app.park(20, { name, ...data });
    const second = await fleet.start(optionsOf(to));
    for (const name of TENANTS) await app.park(20, { name, ...data });
    await blocker.release();
    await app.completed(60);
    expect(await fleet.terminate(first)).toBe(0);
    await app.completed(120);
    await app.noKeysLeft();
    await app.until('all reports', () => fleet.runs.length >= 120);

    expect(fleet.runs).toHaveLength(120);
    expect(new Set(fleet.runs.map(({ member }) => member))).toEqual(new Set([first, second]));
    expect(fleet.peak(() => true)).toBeLessThanOrEqual(4);
    for (const name of TENANTS) expect(fleet.peak((run) => run.name === name)).toBeLessThanOrEqual(2);
  });

  test.for(DIRECTIONS)('the line of a killed %s worker keeps its order in the %s', async ([from, to]) => {
    await using app = await startApp();
    await using fleet = new Fleet(app);
    const blocker = await app.outside.semaphore('acme', { limit: 1 }).acquire();
    const first = await fleet.start({ ...QUICK, ...optionsOf(from), concurrency: 1 });
    const jobs = await app.park(6, { name: 'acme', limit: 1 });
    await app.waiters(1, 'acme', 'semaphore');
    await first.process.kill9();
    await jobs[2]?.remove();
    await fleet.start(optionsOf(to));
    await blocker.release();
    await app.until('five runs', () => fleet.runs.length === 5);
    expect(fleet.runs.map(({ n }) => n)).toEqual([0, 1, 3, 4, 5]);
    await app.noKeysLeft();
  });
});
