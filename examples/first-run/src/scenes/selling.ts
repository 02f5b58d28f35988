import { machineNow } from '@holdfast/example-common';
import type { Round } from '../protocol.ts';
import type { Sale } from '../result.ts';
import { CURRENCY, PRICE, runOnAll, type SceneContext, STOCK } from './scene.ts';

/** Runs the workers until the stock is sold out, and counts the recorded sales. */
export async function sellAll(context: SceneContext, round: Round): Promise<Sale> {
  const { shop, workers } = context;
  await shop.open(round, STOCK);
  const startedAt = machineNow();
  await runOnAll(context, workers, { do: 'sell', round });
  const tookMs = machineNow() - startedAt;
  const sold = (await shop.sales(round)).length;
  const oversold = Math.max(0, sold - STOCK);
  return { stock: STOCK, sold, oversold, toRefund: oversold * PRICE, currency: CURRENCY, tookMs };
}
