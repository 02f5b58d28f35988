/** The timeline's data says what polls saw, and nothing about other times. */
import { expect, test } from 'vitest';
import { History, type Seen } from '../../src/integrations/ui/history.ts';

const held = (more: Partial<Seen> = {}): Seen => ({
  held: 1,
  clientId: 'a',
  waiting: 0,
  missed: false,
  ...more,
});

/** Each poll has its time in seconds, and what it has found changed of `job`, if anything. */
function historyOf(polls: readonly [seconds: number, change?: Seen | 'gone'][], complete = true): History {
  const history = new History();
  for (const [seconds, change] of polls) {
    const changes = new Map(change && [['job', change === 'gone' ? undefined : change]]);
    history.record({ atMs: seconds * 1_000, everyMs: 1_000, complete, changes });
  }
  return history;
}

test('a queue and a missed renewal last only as long as polls saw them', () => {
  const history = historyOf([
    [0, held()],
    [1],
    [2, held({ waiting: 5 })],
    [3, held({ missed: true })],
    [4, held()],
  ]);
  expect(history.of('job')).toMatchObject([
    { from: 0, to: 2_000, waiting: 0, missed: false },
    { from: 2_000, to: 3_000, waiting: 5, missed: false },
    { from: 3_000, to: 4_000, waiting: 0, missed: true },
    { from: 4_000, waiting: 0, missed: false },
  ]);
});

test('one missing poll leaves a gap, even within the same hold', () => {
  expect(historyOf([[0, held()], [1.5], [3.5]]).of('job')).toMatchObject([
    { from: 0, to: 2_500, held: 1 },
    { from: 3_500, held: 1 },
  ]);
});

test('a lock that is not listed was unused only if the list was complete', () => {
  const heldIn = (complete: boolean) =>
    historyOf([[0], [1, held()], [2, 'gone']], complete)
      .of('job')
      .map((sample) => sample.held);
  expect([heldIn(true), heldIn(false)]).toEqual([[0, 1, 0], [1]]);
});

test('old polls are dropped, but not the state that later ones have found unchanged', () => {
  expect(historyOf([[0, held()], [1_000]]).of('job')).toMatchObject([{ from: 1_000_000, held: 1 }]);
  expect(historyOf([[0, held()], [1, 'gone'], [1_000]]).of('job')).toMatchObject([{ held: 0 }]);
});
