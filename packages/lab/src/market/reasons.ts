/**
 * Explains why one strategy completed more purchases than another. A cause is named only if the figures of
 * this run point the same way.
 */
import type { Cell } from './result.ts';
import { ms, number } from './text.ts';

const hasOneLock = ({ way }: Cell) => way === 'chapter-market' || way === 'holdfast-market';
/** For an operation under a free lock. */
const roundTripsOf = ({ way }: Cell) => (way === 'holdfast-transact' ? 2 : 4);
const cpuUsOf = (cell: Cell) => cell.serverUsPerOperation + cell.workersUsPerOperation;

export function reasonFor(ahead: Cell, behind: Cell): string {
  if (behind.bought === 0 && behind.retries === 0)
    return `“${behind.label}” completed no purchase; raise --seconds.`;
  if (behind.way === 'watch')
    return `with WATCH, a purchase starts again whenever the market changes: ${number(behind.retries)} retries for ${number(behind.bought)} purchases.`;
  if (hasOneLock(ahead) && hasOneLock(behind)) return forOneLock(ahead, behind);
  if (hasOneLock(behind))
    return `one lock lets only one trader work at a time, so a buyer waited ${ms(behind.buying.meanMs)} on average, against ${ms(ahead.buying.meanMs)}.`;
  if (hasOneLock(ahead) || ahead.way === 'watch') return unexplained(ahead, behind);
  return forItemLocks(ahead, behind);
}

function forOneLock(ahead: Cell, behind: Cell): string {
  const [holdfast, polling] = ahead.way === 'holdfast-market' ? [ahead, behind] : [behind, ahead];
  const cause =
    ahead === holdfast
      ? "Holdfast's release hands the lock to the next waiter, whereas the chapter's lock stays free until a poll finds it."
      : "the chapter's lock goes to whoever asks first, even to the trader that has just released it. Holdfast serves its queue in order, so every turn has to wake a waiter.";
  const both = (of: (cell: Cell) => string) => `${of(holdfast)} against ${of(polling)}`;
  return `${cause} Holdfast against polling: ${both((cell) => number(cell.commandsPerOperation))} commands per operation, a p99 wait of ${both((cell) => ms(cell.buying.p99Ms))}, and a fairness of ${both((cell) => cell.fairness.toFixed(2))} (1 is an equal share for all).`;
}

function forItemLocks(ahead: Cell, behind: Cell): string {
  const free = `item locks are nearly always free, so their overhead decides. “${ahead.label}” needs`;
  const cpu = `${number(cpuUsOf(ahead))} µs against ${number(cpuUsOf(behind))}`;
  const trips = `${roundTripsOf(ahead)} against ${roundTripsOf(behind)}`;
  const isCheaper = cpuUsOf(ahead) < cpuUsOf(behind);
  if (roundTripsOf(ahead) < roundTripsOf(behind))
    return `${free} fewer round trips per operation (${trips}), ${isCheaper ? 'and less' : 'which makes up for more'} CPU time (${cpu}).`;
  if (!isCheaper) return unexplained(ahead, behind);
  const isSame = roundTripsOf(ahead) === roundTripsOf(behind);
  return `${free} less CPU time per operation (${cpu}), ${isSame ? 'for the same number of round trips' : `which makes up for more round trips (${trips})`}.`;
}

function unexplained(ahead: Cell, behind: Cell): string {
  return `the figures show no cause: an operation took ${number(cpuUsOf(ahead))} µs of CPU time with “${ahead.label}”, and ${number(cpuUsOf(behind))} µs with “${behind.label}”. Run it again to see whether the difference is noise.`;
}
