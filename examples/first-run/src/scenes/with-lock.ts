import { bad, dim, good, ms, number } from '@holdfast/example-common';
import { countOverlaps, type Hold, handOffTimes, holdsIn, percentile } from '../holds.ts';
import { letters } from '../letters.ts';
import type { LockedSale } from '../result.ts';
import { type SceneContext, STOCK } from './scene.ts';
import { sellAll } from './selling.ts';

const PER_LINE = 60;

export async function withLock(context: SceneContext): Promise<LockedSale> {
  const { view, board, reports } = context;
  board.begin('with a lock', STOCK);
  view.heading('2  With a lock');
  view.print('   The same code, inside lock.use(...). The holders, in order:');
  const before = reports.all.length;
  const sale = await sellAll(context, 'with-lock');
  const holds = holdsIn(reports.all.slice(before));
  const result = { ...sale, ...measured(holds) };
  view.print(...turns(holds), outcome(result), checked(result, holds.length));
  return result;
}

function measured(holds: Hold[]) {
  const times = handOffTimes(holds);
  return {
    handOffs: times.length,
    medianMs: percentile(times, 0.5),
    p99Ms: percentile(times, 0.99),
    overlaps: countOverlaps(holds),
  };
}

/** One letter for each hold. */
function turns(holds: Hold[]): string[] {
  const all = holds.map(({ from }) => from).join('');
  const parts = all.match(new RegExp(`.{1,${PER_LINE}}`, 'g')) ?? [];
  return parts.map((part, i) => `${dim(String(i * PER_LINE + 1).padStart(8))}  ${letters(part)}`);
}

function outcome({ sold, stock, oversold, tookMs }: LockedSale): string {
  const verdict = `oversold by ${oversold}.`;
  const text = `   Sold ${sold} of ${stock} tickets in ${number(tookMs / 1000, 1)} s: `;
  return text + (oversold === 0 ? good(verdict) : bad(verdict));
}

function checked({ handOffs, medianMs, overlaps }: LockedSale, holds: number): string {
  const once = overlaps === 0 ? 'no overlaps' : bad(`${overlaps} overlaps`);
  return `   ${holds} acquisitions, ${once}; ${handOffs} hand-offs, median ${ms(medianMs)}.`;
}
