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

/** The source of figures that do not come from the current run. */
const APART = 'measured separately: Redis 7.0.15, Node 20, 2 cores';

function whyOnMarket(chapter: Cell, holdfast: Cell): string {
  return `the polling lock often returns to the process that just released it, because the others are asleep: in a tight loop, 94 % of the time with two processes and 17 to 34 % with ten (${APART}). That saves context switches but starves other waiters: fairness among the workers was ${fairness(chapter)}, and is ${fairness(holdfast)} with Holdfast, which serves waiters first in, first out. Polling took ${number(chapter.commandsPerOperation)} commands per operation, Holdfast ${number(holdfast.commandsPerOperation)}.`;
}

function whyOnItem(chapter: Cell, holdfast: Cell): string {
  return `item locks are uncontended, so this compares their overhead: ${number(holdfast.commandsPerOperation)} commands and ${number(cpuUs(holdfast))} µs of CPU time per operation against ${number(chapter.commandsPerOperation)} and ${number(cpuUs(chapter))}. Holdfast's lock runs more code, which is slow until the JIT has compiled it: each worker had ${number(workerSeconds(holdfast))} s of CPU time. Among ten processes (${APART}) an acquire and release costs 1,100 to 1,700 µs in the first seconds against the polling lock's 600 to 800, after ten seconds 240 to 480 against 150 to 300. Warm and alone it takes 1.45 times as long for a name that is new to the process, as almost every listing's is, and 1.3 times for one that is not.`;
}

/** The average CPU time of a worker in seconds, including the warm-up. */
function workerSeconds({ checked, workersUsPerOperation, load }: Cell): number {
  const us = (checked.listed + checked.bought) * workersUsPerOperation;
  return us / 1e6 / (load.listers + load.buyers);
}

const cpuUs = (cell: Cell) => cell.serverUsPerOperation + cell.workersUsPerOperation;
const fairness = ({ fairness }: Cell) => fairness.toFixed(2);
