/**
 * Measures one locking strategy under one load: opens the market, lets the traders trade, and checks the
 * result.
 */
import type { CellPlan } from './cell-plan.ts';
import { MarketBrokenError, violations } from './check.ts';
import { cpuTime, spent } from './cpu-time.ts';
import { open } from './data.ts';
import { readMarket } from './read-market.ts';
import type { Cell } from './result.ts';
import type { Site } from './site.ts';
import { summary } from './summary.ts';
import type { Traders } from './traders.ts';

/** The time before counting starts, in which queues form and waiters subscribe. */
const LEAD = { ms: 200, roundTrips: 10 };

/** @throws MarketBrokenError if money or items were lost or duplicated */
export async function runCell(site: Site, traders: Traders, plan: CellPlan): Promise<Cell> {
  const { load, seconds, roundTripMs } = plan;
  await open(site.redis, load);
  const before = await cpuTime(site);
  const finished = await traders.trade(load, {
    port: roundTripMs === undefined ? site.ports.loopback : site.ports.lan,
    leadMs: LEAD.ms + LEAD.roundTrips * (roundTripMs ?? 0),
    runMs: seconds * 1_000,
  });
  const processor = spent(before, await cpuTime(site));
  const journals = finished.flatMap((one) => one.journals);
  const wrong = violations(await readMarket(site.redis, load), load, journals);
  if (wrong.length > 0) throw new MarketBrokenError('money or items were lost or duplicated', wrong);
  return summary(plan, finished, processor);
}
