import { bad, number } from '@holdfast/example-common';
import type { Sale } from '../result.ts';
import { type SceneContext, STOCK } from './scene.ts';
import { sellAll } from './selling.ts';

export async function withoutLock(context: SceneContext): Promise<Sale> {
  const { view, board } = context;
  board.begin('without a lock', STOCK);
  view.heading('1  Without a lock');
  view.print('   Each worker reads the stock, waits 2 to 5 ms and writes back stock - 1.');
  const sale = await sellAll(context, 'without-lock');
  view.print(outcome(sale));
  return sale;
}

function outcome({ sold, stock, oversold, tookMs }: Sale): string {
  const text = `   Sold ${sold} of ${stock} tickets in ${number(tookMs / 1000, 1)} s: `;
  if (oversold === 0) return `${text}nothing oversold (a lucky run).`;
  return text + bad(`oversold by ${oversold}.`);
}
