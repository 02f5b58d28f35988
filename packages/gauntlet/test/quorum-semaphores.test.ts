/** The checks of the scenario `quorum-semaphores`, at their limits. */
import { describe, expect, it } from 'vitest';
import { freePermits, freePermitsWhenSaturated } from '../src/check/free-permits.ts';
import { racesIn, ties } from '../src/check/ties.ts';
import { event, evidenceFrom, injection, late, lease } from './history.ts';

type Events = Parameters<typeof evidenceFrom>[0];

describe('C6, free permits', () => {
  const found = (...events: Events) => freePermits(evidenceFrom(events, 3)).map(({ text }) => text);
  const held = (id: string, permits: number, got: number, released: number) =>
    lease({ id, permits, requestedAt: got, got, released, validMs: 9_000, token: 1 });
  const waiter = (id: string, permits: number, requestedAt: number, got: number) =>
    lease({ id, permits, requestedAt, got, released: got + 1, token: 1 });
  const holder = held('H', 1, 0, 9_000);

  it('allows 250 ms beside a holder, and names the waiter', () => {
    expect(found(holder, waiter('A', 2, 10, 260))).toEqual([]);
    expect(found(holder, waiter('A', 2, 10, 261))).toEqual([
      expect.stringContaining('A (working copy) asked for 2 permits from 10.0 to 261.0'),
    ]);
  });

  it('adds up the times in which the permits were free', () => {
    const between = held('B', 1, 200, 500);
    expect(found(holder, between, waiter('A', 2, 10, 560))).toEqual([]);
    expect(found(holder, between, waiter('A', 2, 10, 561))).toHaveLength(1);
  });

  it('requires room for the largest waiter', () => {
    expect(found(held('H', 1, 0, 900), waiter('A', 1, 10, 910), waiter('B', 3, 11, 905))).toEqual([]);
  });

  it('charges a waiter only once it is the first', () => {
    expect(found(holder, waiter('A', 1, 10, 200), waiter('B', 1, 11, 400))).toEqual([]);
  });

  it('discounts stalls, and only the start and the end of a fault that has to be tolerated', () => {
    const nodeDown = injection(100, 1_000, { graceMs: 100, isTolerated: true });
    expect(found(holder, waiter('A', 2, 10, 340), late(20, 100))).toEqual([]);
    expect(found(holder, nodeDown, waiter('A', 2, 100, 450), waiter('B', 2, 900, 1_250))).toEqual([]);
    expect(found(holder, nodeDown, waiter('A', 2, 100, 451), waiter('B', 2, 900, 1_251))).toHaveLength(2);
  });

  describe('of a saturated semaphore', () => {
    const found = (...events: Events) => freePermitsWhenSaturated(evidenceFrom(events, 3));
    // These leases leave room for the waiter.
    const grants = (...times: number[]) => times.map((at) => held(`G${at}`, 1, at, at + 10));

    it('allows 250 ms between two grants, which a release does not interrupt', () => {
      expect(found(...grants(100, 350), waiter('A', 2, 10, 600))).toEqual([]);
      expect(found(...grants(100, 351), waiter('A', 2, 10, 600))).toHaveLength(1);
      expect(found(...grants(100, 350), waiter('A', 2, 10, 601))).toHaveLength(1);
    });

    it('allows 2 s in total', () => {
      const steady = grants(...Array.from({ length: 10 }, (_, i) => 200 * (i + 1)));
      expect(found(...steady, waiter('A', 2, 10, 2_010))).toEqual([]);
      expect(found(...steady, waiter('A', 2, 10, 2_011))[0]?.text).toContain(
        '2001 ms that no fault explains, and for up to 200 ms between two grants',
      );
    });
  });
});

describe('C16, ties', () => {
  const ask = (at: number, id: string) =>
    event(at, 'ask', { id, name: 'a', mode: 'try', permits: 2, version: 'working copy' });
  const refused = (at: number, id: string) => [ask(at, id), event(at + 10, 'none', { id, why: 'busy' })];
  const granted = (at: number, id: string) => [
    ask(at, id),
    ...lease({ id, got: at + 10, released: at + 20, token: 1 }).slice(1),
  ];
  const race = (at: number, hasWinner: boolean) => [
    ...refused(at, `A${at}`),
    ...(hasWinner ? granted : refused)(at + 1, `B${at}`),
  ];
  const found = (lost: number, races: number) =>
    ties(evidenceFrom(Array.from({ length: races }, (_, i) => race(i * 1_000, i >= lost))));
  const count = (...events: Events) => racesIn(evidenceFrom(events)).length;

  it('allows two races without a winner, plus one in twenty', () => {
    expect(found(4, 40)).toEqual([]);
    expect(found(5, 59)).toHaveLength(1);
    expect(found(5, 60)).toEqual([]);
  });

  it('names the callers of such a race', () => {
    expect(found(3, 3)[0]?.text).toContain('B0 (working copy) asked for 2 permits from 1.0 to 11.0');
  });

  it('counts only overlapping tries', () => {
    expect(count(refused(0, 'A'), refused(9, 'B'))).toBe(1);
    expect(count(refused(0, 'A'), refused(11, 'B'))).toBe(0);
  });

  it('leaves out a race within 250 ms of a release', () => {
    expect(count(granted(0, 'H'), race(270, false))).toBe(0);
    expect(count(granted(0, 'H'), race(271, false))).toBe(1);
  });

  it('leaves out a race during a fault, or a stall of over half a ttl', () => {
    expect(count(race(500, false), injection(400, 450, { graceMs: 60 }))).toBe(0);
    expect(count(race(500, false), late(405, 506))).toBe(0);
    expect(count(race(500, false), late(405, 505))).toBe(1);
  });
});
