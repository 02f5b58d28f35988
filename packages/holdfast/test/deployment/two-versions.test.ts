/**
 * During a deployment, processes of a released version and of this one share locks, whichever came first.
 *
 * @module-tag extended
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { eventually, RELEASES, whyMissing } from '../../../testkit/src/index.ts';
import { type Both, startBoth } from './support/processes.ts';

/** Each is one of the `USES` of support/uses.mjs. */
const ON_ONE_SERVER = [
  'lock',
  'lock without renewal',
  'lock with a cooldown',
  'set of locks',
  'semaphore',
  'semaphore with slots',
  'read-write lock',
];
const OVER_A_QUORUM = ['lock', 'semaphore'];
const CASES = [
  ...ON_ONE_SERVER.map((use) => ({ use, where: 'one server' })),
  ...OVER_A_QUORUM.map((use) => ({ use, where: 'a quorum' })),
];
/** Cases in which the released version must tolerate features of the new one. */
const MOVING = CASES.filter(({ use }) => ['lock', 'semaphore', 'read-write lock'].includes(use));

let names = 0;
const freshName = (what: string) => `${what}:${++names}`;

for (const [version, commit] of Object.entries(RELEASES)) {
  const missing = whyMissing(commit);
  if (missing !== undefined) test.skip(`NOT RUN: ${missing}`, () => {});
  else describe(`processes of ${version} and of this version`, () => sharingWith(commit));
}

function sharingWith(commit: string): void {
  let both: Both;
  beforeAll(async () => {
    both = await startBoth(commit);
  });
  afterAll(() => both?.[Symbol.asyncDispose]());

  const queued = (name: string, where?: string, count?: number) =>
    eventually(() => both.isQueued(name, where, count), { what: 'the waiter is in the queue' });

  describe.each(CASES)('share a $use on $where', (shared) => {
    test.each([
      ['released', 'new'],
      ['new', 'released'],
    ] as const)('a release by the %s version serves a waiter of the %s one', async (first, next) => {
      const [holder, waiter] = [both[first][0], both[next][1]];
      const its = { ...shared, name: freshName('handed') };
      await holder.does('acquire', its);
      const waiting = waiter.does('acquire', its);
      await queued(its.name, its.where);
      await holder.does('release', its);
      const grant = await waiting;
      // The waiter cannot poll, so the release has woken it. If the messages of a quorum's nodes are more than 10 ms apart, it gets its
      // grant by a request, which is not reported as a hand-off.
      if (its.where === 'one server') expect(grant).toMatchObject({ handedOff: true });
      await waiter.does('release', its);
    });

    test('contention never exceeds its capacity', async () => {
      const its = { ...shared, name: freshName('contended'), workers: 3, rounds: 12 };
      const faults = await Promise.all(both.all.map((program) => program.does<string[]>('contend', its)));
      expect(faults.flat()).toEqual([]);
    });
  });

  test.each(MOVING)(
    'a mixed queue for a $use on $where is served in order, new waiters with their full ttl',
    async (shared) => {
      const its = { ...shared, name: freshName('mixed') };
      let holder = both.released[0];
      await holder.does('acquire', its);
      // With a ttl of a minute: a grant by the old script, an offer, and a grant to a waiter that knows no offers.
      const queue = [];
      for (const waiter of [...both.new, both.released[1]]) {
        queue.push({ waiter, granted: waiter.does<{ remainingMs: number }>('acquire', its) });
        await queued(its.name, its.where, queue.length);
      }
      for (const { waiter, granted } of queue) {
        expect(await holder.does('release', its)).toBe('released');
        const { remainingMs } = await granted;
        if (both.new.includes(waiter)) expect(remainingMs).toBeGreaterThan(30_000);
        holder = waiter;
      }
      expect(await holder.does('release', its)).toBe('released');
    },
  );

  test.each(OVER_A_QUORUM)(
    'a release of a %s that reaches the nodes at different times serves a waiter',
    async (use) => {
      const its = { use, where: 'a quorum', name: freshName('staggered') };
      const [holder, waiter] = [both.released[0], both.new[1]];
      const first = await holder.does<{ token: number }>('acquire', its);
      const waiting = waiter.does<{ token: number }>('acquire', its);
      await queued(its.name, its.where);
      await Promise.all(both.servers.slice(1).map((server) => server.command('CLIENT', 'PAUSE', 100)));
      await holder.does('release', its);
      expect((await waiting).token).toBeGreaterThan(first.token);
      expect(await waiter.does('release', its)).toBe('released');
    },
  );

  test('a waiter of the released version gets a lock as soon as its minimum hold is over', async () => {
    const its = { use: 'lock with a minimum hold', where: 'one server', name: freshName('minimum') };
    const [holder, waiter] = [both.new[0], both.released[1]];
    await holder.does('acquire', its);
    const waiting = waiter.does('acquire', its);
    await queued(its.name);
    await holder.does('release', its);
    await waiting;
    await waiter.does('release', its);
  });

  test("singleFlight waits for and excludes the released version's lock of the same name", async () => {
    const its = { use: 'lock', where: 'one server', name: freshName('flight') };
    const [holder, waiter] = both.released;
    const [runner] = both.new;
    const first = await holder.does<{ token: number }>('acquire', its);
    const starting = runner.does<{ token: number }>('start flight', its);
    await queued(its.name);
    expect(await holder.does('release', its)).toBe('released');
    const flight = await starting;
    expect(flight.token).toBeGreaterThan(first.token);

    expect(await holder.does('is it taken', its)).toBe(true);
    const waiting = waiter.does<{ token: number }>('acquire', its);
    await queued(its.name);
    expect(await runner.does('finish flight', { ...its, value: 42 })).toBe(42);
    expect((await waiting).token).toBeGreaterThan(flight.token);
    expect(await waiter.does('release', its)).toBe('released');
  });

  test.each(MOVING)(
    'a $use on $where that is handed to another process stays taken for the released version',
    async (moving) => {
      const its = { ...moving, name: freshName('moving') };
      const [api, worker] = both.new;
      const [waiter, passer] = both.released;
      const first = await api.does<{ token: number }>('acquire', its);
      const waiting = waiter.does<{ token: number }>('acquire', its);
      const isTaken = async () => expect(await passer.does('is it taken', its)).toBe(true);
      await queued(its.name);
      const text = await api.does<string>('detach', its);
      await isTaken();
      const adopted = await worker.does<{ token: number }>('adopt', { ...its, text });
      await isTaken();
      expect(await api.does('adopt', { ...its, text })).toBe('HOLDFAST_NOT_ADOPTED');
      await worker.does('release', its);
      const last = await waiting;
      expect([adopted.token > first.token, last.token > adopted.token]).toEqual([true, true]);
      // A job queue redelivers the text while the released version holds the lock.
      expect(await worker.does('adopt', { ...its, text })).toBe('HOLDFAST_NOT_ADOPTED');
      await isTaken();
      expect(await waiter.does('release', its)).toBe('released');
    },
  );

  test.each(['one server', 'a quorum'])(
    'a versioned limit also applies to the released version on %s',
    async (where) => {
      const its = { where, name: freshName('limited') };
      const [old, young] = [both.released[0], both.new[0]];
      const oldOne = () => old.does<boolean>('take a permit', { ...its, limit: 10 });
      const newOne = () => young.does<boolean>('take a permit', { ...its, limit: 2, limitVersion: 412 });
      const inTurn = async (...calls: (() => Promise<boolean>)[]) => {
        const taken: boolean[] = [];
        for (const call of calls) taken.push(await call());
        return taken;
      };
      expect(await inTurn(oldOne, oldOne, oldOne, newOne, oldOne)).toEqual([true, true, true, false, false]);
      await old.does('give permits back');
      expect(await inTurn(oldOne, newOne, oldOne, newOne)).toEqual([true, true, false, false]);
      expect(await old.does('see the limit', its)).toBe(2);
      await Promise.all([old, young].map((one) => one.does('give permits back')));
    },
  );

  test.each([
    ['released', 'new'],
    ['new', 'released'],
  ] as const)(
    'in a deadlock with the %s version, the %s one finds that it is the victim',
    async (...versions) => {
      const its = { use: 'lock', where: 'one server' };
      const [older, younger] = [both[versions[0]][0], both[versions[1]][1]];
      const [a, b] = [freshName('cycle'), freshName('cycle')];
      await older.does('acquire', { ...its, name: a });
      await younger.does('acquire', { ...its, name: b });
      const ends = await Promise.all([
        older.does('fan out', { ...its, name: a, wanted: b }),
        younger.does('fan out', { ...its, name: b, wanted: a }),
      ]);
      expect(ends).toEqual([Array(3).fill('acquired'), Array(3).fill('DeadlockError')]);
    },
  );

  test('all processes exit cleanly after close', async () => {
    for (const { worker } of both.all) worker.send({ order: 'end' });
    for (const { worker } of both.all) expect(await worker.exited).toEqual({ code: 0, signal: null });
  });
}
