/** The expectations for Holdfast, compared with the chapter's lock, when all workers want the same lock. */
import { compared, type Expectation } from './judge.ts';
import type { Cell } from './result.ts';
import { ms, number } from './text.ts';

export function holdfastAhead(chapter: Cell | undefined, holdfast: Cell | undefined): Expectation[] {
  if (!chapter || !holdfast) return [];
  const cells = [chapter, holdfast] as const;
  const why =
    holdfast.way === 'holdfast-market' ? whyOnMarket(chapter, holdfast) : whyOnItem(chapter, holdfast);
  const wait = { cells, shown: ms, better: 'less', why } as const;
  const beats = (figure: string) => `we expect Holdfast to beat the chapter's lock in ${figure}`;
  const book = chapter.chapter
    ? ` (${chapter.chapter.under ? 'under ' : ''}${ms(chapter.chapter.meanWaitMs)} in the chapter)`
    : '';
  const all = [
    compared({ ...wait, claim: beats(`mean purchase latency${book}`), by: ({ buying }) => buying.meanMs }),
    compared({ ...wait, claim: beats('p99 purchase latency'), by: ({ buying }) => buying.p99Ms }),
    compared({
      cells,
      why,
      claim: beats('operations per second'),
      by: (cell) => cell.operationsPerSecond,
      shown: (value) => `${number(value)}/s`,
      better: 'more',
    }),
  ];
  return all.map(deduplicateReasons());
}

/** If several expectations fail for the same reason, only the first one gives it. */
function deduplicateReasons(): (one: Expectation) => Expectation {
  let told = false;
  return (one) => {
    const again = told && !one.holds;
    told ||= !one.holds;
    return again ? { ...one, why: 'as above.' } : one;
  };
}

function whyOnMarket(chapter: Cell, holdfast: Cell): string {
  return `the polling lock can return to the trader that has just released it, whereas Holdfast serves waiters first in, first out. Fairness among the traders was ${fairness(chapter)} with polling and ${fairness(holdfast)} with Holdfast. Polling took ${number(chapter.commandsPerOperation)} commands per operation, Holdfast ${number(holdfast.commandsPerOperation)}.`;
}

function whyOnItem(chapter: Cell, holdfast: Cell): string {
  return `item locks are nearly always free, so this compares their overhead: ${number(holdfast.commandsPerOperation)} commands and ${number(cpuUs(holdfast))} µs of CPU time per operation against ${number(chapter.commandsPerOperation)} and ${number(cpuUs(chapter))}.`;
}

const cpuUs = (cell: Cell) => cell.serverUsPerOperation + cell.workersUsPerOperation;
const fairness = ({ fairness }: Cell) => fairness.toFixed(2);
