/** An operator's limit of 0, over time. The semaphore's contract has the rest. */
import { describe, expect, test } from 'vitest';
import type { Holdfast } from '../../src/index.ts';
import { inVirtualTime, sleep } from './distant.ts';
import { inMemory } from './in-memory.ts';

type Scenario = (open: () => Holdfast) => Promise<void>;

const nothing = () => {};
const api = (holdfast: Holdfast, options = {}) => holdfast.semaphore('api', { limit: 2, ...options });
const onServers = (nodes: number) => (scenario: Scenario) =>
  inVirtualTime((open) => scenario(() => open({ nodes, roundTripMs: 1 }).holdfast));
const STORES = { 'in memory': inMemory, 'on one server': onServers(1), 'over a quorum': onServers(3) };

describe.each(Object.entries(STORES))('%s', (_, run) => {
  test('every timeout names the pause, also that of a caller which was waiting before it', () =>
    run(async (open) => {
      const [service, operator] = [open(), api(open())];
      await api(service).acquire(2);
      const errors = [9_000, 6_000, 7_000].map((waitMs) =>
        api(service).use(nothing, { waitMs }).catch(String),
      );
      await sleep(1_000);
      await operator.setLimit(0);
      for (const error of await Promise.all(errors))
        expect(error).toMatch(/^AcquireTimeoutError.*has paused it/);
    }));

  test('a timeout long after the pause does not blame it', () =>
    run(async (open) => {
      const [service, operator] = [open(), api(open())];
      await api(service).acquire(2);
      await operator.setLimit(0);
      const errors = [9_000, 6_000].map((waitMs) => api(service).use(nothing, { waitMs }).catch(String));
      await sleep(1_000);
      await operator.removeLimit();
      for (const error of await Promise.all(errors)) expect(error).not.toContain('paused');
    }));

  test('the waiters are served at once and in order, although many have given up', () =>
    run(async (open) => {
      const [service, operator] = [open(), api(open())];
      await operator.setLimit(0);
      const started: number[] = [];
      const calls = [];
      for (let i = 0; i < 60; i++) {
        const work = () => sleep(started.push(i) && 5);
        calls.push(api(service, { limit: 1 }).use(work, { waitMs: 2_050 }).catch(nothing));
        await sleep(100);
      }
      expect(await operator.inspect()).toMatchObject({ held: 0, queueLength: 20, overloaded: false });
      await operator.removeLimit();
      await sleep(400);
      expect(started).toEqual(Array.from({ length: 20 }, (_, i) => 40 + i));
      await Promise.all(calls);
    }));

  test('a holder that waits for it is not taken for deadlocked', () =>
    run(async (open) => {
      const [first, second, operator] = [open(), open(), api(open())];
      const nested = (outer: Promise<unknown>) => outer.then(() => 'ran', String);
      const calls = [
        nested(api(first).use(() => sleep(200).then(() => first.lock('row').use(nothing)))),
        nested(second.lock('row').use(() => sleep(200).then(() => api(second).use(nothing)))),
      ];
      await sleep(100);
      await operator.setLimit(0);
      await sleep(10_000);
      await operator.removeLimit();
      expect(await Promise.all(calls)).toEqual(['ran', 'ran']);
    }));
});

test.each(Object.entries(STORES).slice(0, 2))('%s, no further local turn begins', (_, run) =>
  run(async (open) => {
    const [service, operator] = [open(), api(open())];
    let started = 0;
    const work = () => sleep(++started && 100);
    const call = (waitMs: number) => api(service, { localTurns: true }).use(work, { waitMs });
    const calls = Array.from({ length: 20 }, () => call(60_000));
    await sleep(250);
    await operator.setLimit(0);
    const before = started;
    await expect(call(5_000)).rejects.toThrow('has paused it');
    expect(started).toBe(before);
    await operator.removeLimit();
    await Promise.all(calls);
  }),
);

test.each([1, 3])('on %i server(s), its waiters poll no more often than behind a holder', (nodes) =>
  inVirtualTime(async (open) => {
    const commandsOf = async (name: string, block: (holdfast: Holdfast) => Promise<unknown>) => {
      const { holdfast, sent } = open({ nodes });
      await block(open({ nodes }).holdfast);
      await holdfast.semaphore(name, { limit: 1 }).use(nothing, { waitMs: 20_000 }).catch(nothing);
      return sent.length;
    };
    const held = await commandsOf('held', (one) => one.semaphore('held', { limit: 1 }).acquire());
    const paused = await commandsOf('paused', (one) => one.semaphore('paused').setLimit(0));
    expect(paused).toBeLessThan(1.2 * held);
  }),
);
