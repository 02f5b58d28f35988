import { expect, test } from 'vitest';
import { headliners } from '../src/libraries/index.ts';
import { rowOf, type Table } from '../src/part.ts';
import { secondsToRecover } from '../src/parts/freeze/timeline.ts';
import { freezeBlock, restartBlock } from '../src/report/freeze.ts';
import { freezePlot } from '../src/report/freeze-plot.ts';

const NEVER = Number.NaN;

test.each([
  { what: 'at once', prompt: [90, 100, 100], seconds: 0 },
  { what: 'after its backlog', prompt: [0, 89, 100], seconds: 2 },
  { what: 'only after its last relapse', prompt: [0, 100, 50, 100], seconds: 3 },
  { what: 'not at all if its calls finish late', prompt: [100, 0, 0], seconds: NEVER },
])('a library recovers $what', ({ prompt, seconds }) => {
  expect(secondsToRecover(prompt.map((prompt) => ({ arrived: 100, finished: 100, prompt })))).toBe(seconds);
});

/** @param seconds the recovery times of Holdfast, redis-semaphore, Holdfast's control and redlock 5 */
function tableOf(seconds: readonly number[]): Table {
  const rows = headliners.map((one, i) => ({
    ...rowOf(one, { recoverySeconds: seconds[i] ?? NEVER }),
    finishedPerSecond: [10, 0, 20, 10],
  }));
  return { id: 'freeze', title: '', columns: [], rows, aims: [], notes: [], frozen: { from: 1, to: 2 } };
}

test.each([
  { seconds: [2, 2, 2, NEVER], verdict: 'No other library recovered sooner' },
  { seconds: [1, 2, 3, 4], verdict: '**redis-semaphore recovered sooner' },
  { seconds: [NEVER, 2, 1, 9], verdict: '**redis-semaphore and redlock 5 recovered sooner' },
])('the page says who recovered sooner than Holdfast: $seconds', ({ seconds, verdict }) => {
  expect(freezeBlock([tableOf(seconds)])).toContain(verdict);
});

test('the restart has a block of its own, without a plot', () => {
  const freeze = tableOf([1, 1, 1, 1]);
  const block = restartBlock([freeze, { ...tableOf([1, 2, 3, 4]), id: 'restart' }]);
  expect(block).toMatch(/^\|library\|.*\*\*redis-semaphore recovered sooner/s);
  expect(restartBlock([freeze])).toBe('');
});

test('the plot has one panel for each library', { tags: ['nightly'], timeout: 300_000 }, async () => {
  const svg = await freezePlot(tableOf([]));
  expect(svg.match(/(?<=>)(Holdfast|red)[^<]*/g)).toEqual(['Holdfast', 'redis-semaphore', 'redlock 5']);
  expect(svg.match(/mark-area/g)).toHaveLength(3);
});
