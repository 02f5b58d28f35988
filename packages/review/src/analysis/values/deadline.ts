/** Promises that stand for a time limit, and the result of a race against one. */
import type { Value } from './value.ts';

/** A promise that only a timer settles, by rejecting it. */
export const DEADLINE: Value = { is: 'made', name: 'a deadline', args: [], line: 0 };

/** A deadline whose `resolve` is handed to other code, such as an event emitter. */
export const TIMED_WAIT: Value = { ...DEADLINE };

/** The result of `Promise.race`, if it only limits the time that a command or a call may take. */
export function winnerOf(racers: readonly Value[]): Value | undefined {
  const others = racers.filter((one) => one !== DEADLINE && one !== TIMED_WAIT);
  // A further racer that cannot be traced, such as an abort signal, is another way to give up.
  const traced = others.length > 1 ? others.filter(({ is }) => is !== 'unknown') : others;
  return traced.length === 1 && others.length < racers.length
    ? traced[0]
    : others.find(({ is }) => is === 'reply');
}
