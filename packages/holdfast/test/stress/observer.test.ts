/** Negative controls: the stress test's observer must detect each kind of violation. */
import { rmSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { HistoryEvent } from '../../../testkit/src/index.ts';
import { runStress, type Target } from '../suites/semaphore-stress.ts';
import { violations } from '../suites/stress/observer.ts';
import type { Operation } from '../suites/stress/resource.ts';
import { serverTarget } from '../suites/stress/targets.ts';

const ROUNDS = 8;

describe('a stress test detects violations', { tags: ['extended'] }, () => {
  let target: Target;
  beforeAll(async () => {
    target = await serverTarget(['ioredis 6', 'ioredis 6', 'ioredis 6', 'ioredis 6']);
  });
  afterAll(() => target.end());

  async function judged(options: object): Promise<string> {
    const { folder, ...seen } = await runStress(target, { rounds: ROUNDS, faults: false, ...options });
    rmSync(folder, { recursive: true });
    expect(seen.history.filter(({ type }) => type === 'got').length).toBeGreaterThan(100);
    return violations({ ...seen, limit: 7 }).join('\n');
  }

  it('with a limit of 8, checked against 7', async () => {
    const found = await judged({ limit: 8 });
    expect(found).toMatch(/: 8 permits of 7 are held/);
    expect(found).toMatch(/invalid slots: .*slots \[[\d,]*7\]/s);
  }, 60_000);

  it('with a semaphore that relies on client wall clocks', async () => {
    expect(await judged({ clientClock: true })).toMatch(/: \d+ permits of 7 are held/);
  }, 60_000);
});

/** A lease of 4 permits of a limit of 7, from 10 to 20 ms; its validity ends at 100 ms. */
function lease(changes: Record<string, unknown> = {}): HistoryEvent[] {
  const { askedMs = 5, fromMs = 10, toMs = 20, ...fields } = changes;
  const ns = (ms: unknown) => BigInt(Math.round(Number(ms) * 1e6));
  const all = { id: 'a', name: 'n', permits: 4, token: 1, slots: [], slotted: false, ...fields };
  return [
    { ...all, t: ns(askedMs), type: 'ask' },
    { ...all, t: ns(fromMs), type: 'got', remainingMs: 90 },
    { ...all, t: ns(toMs), type: 'release' },
  ];
}

const work = (id: string, ms: number, token: number, accepted = true): Operation => ({
  ...{ id, name: 'n', slot: 0, token, accepted },
  t: BigInt(ms * 1e6),
});

function judge(history: readonly HistoryEvent[], operations: readonly Operation[] = []): string[] {
  const inOrder = [...history].sort((a, b) => Number(a.t - b.t));
  return violations({ history: inOrder, operations, limit: 7 });
}

/** Another one, of 3 permits. */
const other = (changes: object) => lease({ id: 'b', permits: 3, token: 2, askedMs: 6, ...changes });
const slot = (n: number) => ({ permits: 1, slots: [n], slotted: true });
const at = (ms: number, type: string, fields: object) => ({
  t: BigInt(ms * 1e6),
  type,
  id: 'a',
  name: 'n',
  ...fields,
});

describe('the observer accepts', () => {
  it.each<[string, HistoryEvent[], Operation[]?]>([
    ['exactly the limit', [...lease(), ...other({})]],
    [
      'consecutive leases that together exceed the limit',
      [...lease(), ...other({ permits: 7, fromMs: 20, toMs: 30 })],
    ],
    ['another name', [...lease(), ...other({ name: 'm', permits: 7 })]],
    [
      'a paused holder that releases after its lease has expired',
      [...lease({ toMs: 300 }), ...other({ permits: 7, fromMs: 101, toMs: 110 })],
    ],
    [
      'a rejected stale write by a paused holder',
      [...lease({ toMs: 300, ...slot(0) }), ...other({ ...slot(0), fromMs: 101, toMs: 150 })],
      [work('a', 11, 1), work('b', 102, 2), work('a', 299, 1, false)],
    ],
    [
      'a loss reported after the lease has expired',
      [...lease(), at(120, 'lost', { reason: 'lost' }), at(121, 'released', { outcome: 'lost' })],
    ],
  ])('%s', (_, history, operations) => {
    expect(judge(history, operations)).toEqual([]);
  });
});

describe('the observer rejects', () => {
  it.each<[string, RegExp, HistoryEvent[], Operation[]?]>([
    [
      'one permit over the limit',
      /8 permits of 7 are held/,
      [...lease(), ...other({ permits: 4, fromMs: 19 })],
    ],
    [
      'one permit over the limit, counting a killed holder',
      /8 permits of 7 are held/,
      [...lease().slice(0, 2), ...other({ permits: 4, fromMs: 99, toMs: 110 })],
    ],
    [
      'one permit over the limit after a renewal',
      /8 permits of 7 are held/,
      [
        ...lease({ toMs: 150 }),
        at(50, 'renewed', { remainingMs: 90 }),
        ...other({ permits: 4, fromMs: 139, toMs: 145 }),
      ],
    ],
    ['a slot with two holders', /slot n 0: n: 2 permits of 1/, [...lease(slot(0)), ...other(slot(0))]],
    ['a slot out of range', /invalid slots/, lease(slot(7))],
    ['one slot for two permits', /invalid slots/, lease({ ...slot(3), permits: 2 })],
    ['one token for two leases', /two leases have one token/, [...lease(), ...other({ token: 1 })]],
    [
      'a later grant with a lower token',
      /a later grant has a lower token/,
      [...lease({ token: 5 }), ...other({ askedMs: 11, fromMs: 12, toMs: 13 })],
    ],
    [
      'a rejected write by a valid holder',
      /the holder a of slot 0 was refused/,
      lease(slot(0)),
      [work('a', 15, 1, false)],
    ],
    [
      'interleaved writes',
      /writes of two leases are interleaved/,
      lease(slot(0)),
      [work('a', 11, 1), work('b', 12, 2), work('a', 13, 2)],
    ],
    [
      'a valid lease whose release returns "lost"',
      /a was gone, although valid/,
      [...lease(), at(21, 'released', { outcome: 'lost' })],
    ],
    [
      'the loss of a valid lease',
      /a was gone, although valid/,
      [...lease(), at(15, 'lost', { reason: 'lost' })],
    ],
    ['a stuck waiter', /was neither granted nor refused/, [at(1, 'stuck', { plan: {} })]],
    ['any fault that a worker reports', /^warning: x$/, [at(1, 'fault', { what: 'warning: x' })]],
  ])('%s', (_, text, history, operations) => {
    expect(judge(history, operations).join('\n')).toMatch(text);
  });
});
