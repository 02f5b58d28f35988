/** Finds the moments at which holders together have more permits than a limit. */
import type { Interval } from './intervals.ts';

interface Holder extends Interval {
  readonly permits: number;
}

export interface Excess<H> {
  /** When the last of the holders began. */
  readonly at: number;
  readonly permits: number;
  readonly holders: readonly H[];
}

interface Edge<H> {
  readonly at: number;
  readonly holder: H;
  readonly begins: boolean;
}

/** The start and end points of all holders in time order. Ends come first on a tie. */
function edges<H extends Holder>(all: readonly H[]): Edge<H>[] {
  const both = all
    .filter(({ from, to }) => from < to)
    .flatMap((holder) => [
      { at: holder.from, holder, begins: true },
      { at: holder.to, holder, begins: false },
    ]);
  return both.sort((a, b) => a.at - b.at || Number(a.begins) - Number(b.begins));
}

export function excesses<H extends Holder>(all: readonly H[], limit: number): Excess<H>[] {
  const now = new Set<H>();
  const found: Excess<H>[] = [];
  let permits = 0;
  for (const { at, holder, begins } of edges(all)) {
    permits += begins ? holder.permits : -holder.permits;
    if (begins) now.add(holder);
    else now.delete(holder);
    if (begins && permits > limit) found.push({ at, permits, holders: [...now] });
  }
  return found;
}
