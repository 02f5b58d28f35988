import { describe, expect, it } from 'vitest';
import { compare } from '../src/differential/compare.ts';
import { type Metrics, metricsOf, type Trace } from '../src/differential/measure.ts';
import type { Cell } from '../src/differential/run.ts';
import { tablesOf } from '../src/differential/table.ts';

const ZERO = { overlaps: 0, lost: 0, failed: 0, idleMs: 0 };
const NO_OUTAGE = { from: 0, to: 0, hosts: [] };

function call(calledAt: number, from: number, to?: number): Trace {
  const wait = { from: calledAt, to: from };
  return { host: 'peer', wait, reportedLost: false, ...(to !== undefined && { work: { from, to } }) };
}

function cell(ours: Partial<Metrics>, theirs: Partial<Metrics> = {}, lock = 'any'): Cell {
  const shared = { ...ZERO, lock, traces: [call(0, 1, 2)] };
  const measurements = [
    { ...shared, ...ours, library: 'ours', isBaseline: false },
    { ...shared, ...theirs, library: 'theirs', isBaseline: true },
  ];
  return { fault: 'partition-4s', nodes: 1, rttMs: 150, lagMs: 0, measurements };
}

const fails = (one: Cell): boolean => compare(one).some(({ tradeOff }) => tradeOff === undefined);

describe('differential metrics', () => {
  it('counts an overlap as a lost lease even if the library does not report it', () => {
    expect(metricsOf([call(0, 0, 50), call(10, 40, 60)], NO_OUTAGE)).toEqual({
      ...ZERO,
      overlaps: 1,
      lost: 1,
    });
  });

  it('counts timeouts and rejections as failures, but not lost leases', () => {
    const rejected = { ...call(0, 0, 10), error: 'release failed' };
    const lost = { ...call(10, 10, 20), error: 'lost', reportedLost: true };
    expect(metricsOf([rejected, lost, call(0, 20)], NO_OUTAGE)).toEqual({ ...ZERO, lost: 1, failed: 2 });
  });

  it('counts idle time only while the waiter can reach the server', () => {
    const traces = [call(0, 0, 20), call(10, 100, 110)];
    expect(metricsOf(traces, { from: 30, to: 90, hosts: ['victim'] }).idleMs).toBe(80);
    expect(metricsOf(traces, { from: 30, to: 90, hosts: ['peer'] }).idleMs).toBe(20);
  });
});

describe('the comparison', () => {
  it.each([{ overlaps: 1 }, { lost: 1 }, { failed: 1 }, { idleMs: 651 }])('fails on %o', (worse) => {
    expect([cell(worse), cell(worse, worse), cell({}, worse)].map(fails)).toEqual([true, false, false]);
  });

  it('gives a baseline no credit for speed gained by an overlap', () => {
    expect(fails(cell({ idleMs: 5_000 }, { overlaps: 1 }))).toBe(false);
  });

  it('accepts only the documented cost of a silent waiter', () => {
    const costs = [{ idleMs: 3_000 }, { idleMs: 10_000 }, { failed: 1 }];
    expect(costs.map((cost) => fails(cell(cost, {}, 'queue behind the victim')))).toEqual([
      false,
      true,
      true,
    ]);
  });

  it.each([
    ['no-replies-4s', 4_000, false],
    ['no-replies-4s', 5_000, true],
    ['stall-4s', 1_000, true],
    ['minority-stall-12s', 1_000, true],
  ])('excuses idle time only while the victim alone is cut off: %s, %i ms', (fault, idleMs, expected) => {
    expect(fails({ ...cell({ idleMs }, {}, 'queue behind the victim'), fault })).toBe(expected);
  });

  it.each([
    ['partition-12s', 5_000, false],
    ['partition-12s', 6_000, true],
    ['partition-4s', 1_000, true],
    ['minority-stall-12s', 1_000, true],
  ])('excuses one cooldown, if a lease can expire: %s, %i ms', (fault, idleMs, expected) => {
    expect(fails({ ...cell({ idleMs }), fault })).toBe(expected);
  });

  it('excuses a lost lease only if the victim held it without replies', () => {
    const loses = (lock: string) => fails({ ...cell({ lost: 1 }, {}, lock), fault: 'no-replies-12s' });
    expect(['hold through the fault', 'burst after the fault'].map(loses)).toEqual([false, true]);
  });

  it('judges only overlaps after a process stall', () => {
    expect(fails({ ...cell({ lost: 1 }), lagMs: 1_000 })).toBe(false);
    expect(fails({ ...cell({ overlaps: 1 }), lagMs: 1_000 })).toBe(true);
  });

  it('sums the cells of each fault in its table', () => {
    const table = tablesOf([cell({ lost: 1, idleMs: 900 }), cell({ idleMs: 1_200 }, { overlaps: 3 })]);
    expect(table).toContain('|times that two holders overlapped|0|3|\n|lost leases|1|0|\n|failed calls|0|0|');
    // There is no row for the failed calls, in which the libraries agree.
    expect(table.match(/(?<=a host is cut off for 4 s).*/g)).toEqual(['|0|3|', '|1|0|', '|2|0|']);
  });
});
