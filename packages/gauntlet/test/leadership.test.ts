import { expect, it } from 'vitest';
import { leadership } from '../src/check/leadership.ts';
import { event, evidenceFrom, injection, late } from './history.ts';

const term = (token: number, ...times: number[]) =>
  times.map((at) => event(at, 'leading', { id: token, token }));
const checks = (...events: Parameters<typeof evidenceFrom>[0]) =>
  leadership(evidenceFrom(events)).map(({ check }) => check);

it('finds overlapping terms and decreasing tokens', () => {
  expect(checks(term(1, 0, 50), term(2, 60, 90))).toEqual([]);
  expect(checks(term(1, 0, 70), term(2, 60, 90))).toEqual(['C1']);
  expect(checks(term(2, 0, 50), term(1, 60, 90))).toEqual(['C3']);
});

it('requires a leader a ttl and a second after a fault, not counting stalls', () => {
  const before = [term(1, 0, 110), injection(50, 100)];
  expect(checks(...before, term(2, 1_290, 2_000))).toEqual([]);
  expect(checks(...before, term(2, 1_310, 2_000))).toEqual(['C6']);
  expect(checks(...before, term(2, 1_310, 2_000), late(500, 550))).toEqual([]);
  expect(checks(...before)).toEqual(['C6']);
});
