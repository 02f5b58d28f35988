import { expect, test } from 'vitest';
import { claims, expectations } from '../src/market/expectations.ts';
import { findings } from '../src/market/findings.ts';
import type { Cell, MarketResult } from '../src/market/result.ts';
import { STRATEGY_LABELS, type StrategyName } from '../src/market/strategies/index.ts';

const cell = (way: StrategyName, bought: number, cpuUs = 100, more: Partial<Cell> = {}) =>
  ({
    ...{ way, label: STRATEGY_LABELS[way], load: { listers: 5, buyers: 5 }, seconds: 1 },
    ...{ bought, listed: bought, operationsPerSecond: 2 * bought, retries: way === 'watch' ? 900 : 0 },
    ...{ serverUsPerOperation: 0, workersUsPerOperation: cpuUs, ownShare: 0.9, othersShare: 0 },
    ...{ commandsPerOperation: 7, fairness: 1, buying: { meanMs: 1, p99Ms: 2 } },
    ...more,
  }) as Cell;
const resultOf = (...cells: Cell[]) => ({ cpus: 2, cells }) as unknown as MarketResult;
const DISTANT = { roundTripMs: 2 };

test('each network has its own winner, and a loss of Holdfast is called one', () => {
  const found = findings(
    resultOf(
      cell('chapter-item', 1_000, 100),
      cell('holdfast-transact', 850, 130),
      cell('chapter-item', 400, 200, DISTANT),
      cell('holdfast-transact', 600, 260, DISTANT),
    ),
  );
  expect(found.map(({ text }) => text)).toEqual([
    expect.stringMatching(
      /^On loopback, “chapter's lock, item” wins, .*1,000 purchases\/s against 850 \(1\.18/,
    ),
    expect.stringMatching(/^On loopback, Holdfast's transact\(\) .* loses to .*\(0\.85 times\)/),
    expect.stringMatching(/^Over a round trip of 2 ms, “transact\(\), item” wins/),
    expect.stringMatching(/^Over a round trip of 2 ms, Holdfast's transact\(\) .* beats .*\(1\.50 times\)/),
  ]);
  expect(found.map(({ why }) => why)).toEqual([
    expect.stringMatching(/less CPU time .*100 µs against 130.*more round trips \(4 against 2\)/),
    'as above.',
    expect.stringMatching(/fewer round trips .*2 against 4.*more CPU time \(260 µs against 200\)/),
    'as above.',
  ]);
});

test.each([
  [
    'a small difference',
    cell('holdfast-item', 103, 90),
    cell('chapter-item', 100),
    /share the first.*level with/,
  ],
  ['a win without a cause', cell('holdfast-item', 200, 150), cell('chapter-item', 100), /show no cause/],
  [
    'a hand-off that wins',
    cell('holdfast-market', 200),
    cell('chapter-market', 100),
    /hands the lock.* beats /,
  ],
  [
    'a hand-off that loses',
    cell('holdfast-market', 100),
    cell('chapter-market', 200),
    /wake a waiter.* loses to /,
  ],
  [
    'a win over one lock',
    cell('chapter-item', 200),
    cell('chapter-market', 100),
    /one trader work at a time/,
  ],
  ['WATCH without a purchase', cell('chapter-item', 200), cell('watch', 0), /against 0, .*900 retries/],
  ['a run without purchases', cell('holdfast-item', 0), cell('chapter-item', 0), /raise --seconds/],
])('describes %s', (_, one, other, words) => {
  const said = findings(resultOf(one, other))
    .flatMap(({ text, why }) => [text, why])
    .join(' ');
  expect(said).toMatch(words);
  expect(said).not.toMatch(/NaN|Infinity|∞/);
});

test('a busy machine has no winner', () => {
  expect(findings(resultOf(cell('watch', 1), cell('chapter-item', 9, 100, { othersShare: 0.4 })))).toEqual(
    [],
  );
});

test("the chapter's claims are checked on each network", () => {
  const result = resultOf(
    cell('watch', 0),
    cell('chapter-market', 100),
    cell('watch', 50, 100, DISTANT),
    cell('chapter-market', 40, 100, DISTANT),
  );
  expect(claims(result).map(({ text }) => text)).toEqual([
    expect.stringMatching(/^holds: .*no retries/),
    expect.stringMatching(/^holds: .*at 5\+5: 100 .* against 0 /),
    expect.stringMatching(/^does not hold: .*at 5\+5 over a round trip of 2 ms: 40 .* against 50 /),
  ]);
});

test("the expectations cover only loopback, and end with six comparisons of Holdfast with the chapter's lock", () => {
  const ways = ['watch', 'chapter-market', 'holdfast-market', 'chapter-item', 'holdfast-item'] as const;
  const loopback = ways.map((way) => cell(way, 100));
  const said = expectations(resultOf(...loopback, ...ways.map((way) => cell(way, 50, 100, DISTANT))));
  expect(said).toEqual(expectations(resultOf(...loopback)));
  const figures = ['mean purchase latency', 'p99 purchase latency', 'operations per second'];
  expect(said.slice(3).map(({ text }) => text.split('. Measured at 5+5: ')[0])).toEqual(
    [...figures, ...figures].map(
      (one) => `does not hold: we expect Holdfast to beat the chapter's lock in ${one}`,
    ),
  );
});
