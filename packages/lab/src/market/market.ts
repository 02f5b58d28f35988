/**
 * Runs the marketplace on its own server: every locking strategy under every load, and the last load again
 * over a simulated network. It never uses REDIS_URL, since it deletes all data before each cell.
 *
 * The sellers share one process and the buyers another, and each trader has its own connection and Holdfast
 * instance. Every technique gets new processes, which warm up for up to 5 s. They then run two lighter loads,
 * and five sellers with five buyers twice: on loopback, and through a proxy that simulates a network. The
 * techniques run one after another, so a close result can change with the machine's speed.
 *
 * In JSON, `cells` and `failures` hold the rows on loopback, and `network.cells` and `network.failures` those
 * over the network, each with its `roundTripMs`. `expectations` covers only loopback: three of the book's
 * claims, and six comparisons of Holdfast with the polling lock.
 */
import { availableParallelism } from 'node:os';
import { runCell } from './cell.ts';
import type { Load } from './data.ts';
import type { Cell, FailedCell, MarketResult } from './result.ts';
import { type Setting, settingOf } from './setting.ts';
import { openSite, type Site } from './site.ts';
import { PROTECTED, STRATEGY_LABELS, type StrategyName } from './strategies/index.ts';
import { Traders } from './traders.ts';

const LOADS: readonly Load[] = [
  { listers: 1, buyers: 1 },
  { listers: 5, buyers: 1 },
  { listers: 5, buyers: 5 },
];

export interface MarketOptions {
  /** How long each cell runs, up to `MAX_SECONDS`. Default `DEFAULT_SECONDS`. */
  readonly seconds?: number;
  /** The heaviest comes last. */
  readonly loads?: readonly Load[];
  /** Above 0, the last load runs again with this round trip. */
  readonly roundTripMs?: number;
  readonly strategies?: readonly StrategyName[];
  /** Called before each cell, and once at the end with `done` equal to `of`. */
  readonly onProgress?: (progress: MarketProgress) => void;
}

export interface MarketProgress {
  readonly done: number;
  readonly of: number;
  /** The cell that begins now; `undefined` at the end. */
  readonly now: (Setting & { readonly label: string }) | undefined;
}

export const DEFAULT_SECONDS = 3;
/** With ten minutes for each of 24 cells, a run takes four hours. */
export const MAX_SECONDS = 600;
/** Ten traders that queue for one lock then still finish within an operation's time limit. */
export const MAX_ROUND_TRIP_MS = 100;
/** The warm-up lasts as long as two cells, up to this limit. */
const MAX_WARM_UP_SECONDS = 5;

/** A cell that fails is listed in `failures`, and the run continues. */
export async function runMarket(options: MarketOptions = {}): Promise<MarketResult> {
  const {
    seconds = DEFAULT_SECONDS,
    roundTripMs = 0,
    strategies = PROTECTED,
    onProgress = () => {},
  } = options;
  if (!(seconds > 0 && seconds <= MAX_SECONDS)) {
    throw new RangeError(`seconds: expected a number above 0 and up to ${MAX_SECONDS}, got ${seconds}`);
  }
  const settings = settingsOf(options.loads ?? LOADS, roundTripMs);
  const warmUpSeconds = Math.min(2 * seconds, MAX_WARM_UP_SECONDS);
  const of = settings.length * strategies.length;
  const cells: Cell[] = [];
  const failures: FailedCell[] = [];
  await using site = await openSite(roundTripMs);
  for (const way of strategies) {
    let traders: Traders | undefined;
    for (const setting of settings) {
      const now = { label: STRATEGY_LABELS[way], ...setting };
      onProgress({ done: cells.length + failures.length, of, now });
      try {
        if (traders === undefined) {
          traders = new Traders(way);
          await warmUp(site, traders, { way, settings, seconds: warmUpSeconds });
        }
        cells.push(await runCell(site, traders, { way, ...setting, seconds }));
      } catch (error) {
        failures.push({ way, ...now, reason: (error as Error).message });
        // They may be dead or still trading, so the next cell gets new ones.
        await traders?.[Symbol.asyncDispose]();
        traders = undefined;
      }
    }
    await traders?.[Symbol.asyncDispose]();
  }
  onProgress({ done: of, of, now: undefined });
  const order = settings.map(settingOf);
  for (const rows of [cells, failures])
    rows.sort((a, b) => order.indexOf(settingOf(a)) - order.indexOf(settingOf(b)));
  const machine = { server: site.label, node: process.version, cpus: availableParallelism() };
  return { ...machine, seconds, warmUpSeconds, cells, failures };
}

function settingsOf(loads: readonly Load[], roundTripMs: number): Setting[] {
  const distant = roundTripMs > 0 ? loads.slice(-1) : [];
  return [...loads.map((load) => ({ load })), ...distant.map((load) => ({ load, roundTripMs }))];
}

interface WarmUp {
  readonly way: StrategyName;
  readonly settings: readonly Setting[];
  readonly seconds: number;
}

/**
 * Trades under the heaviest load on loopback, where V8 gets the most calls to optimise for. The connections
 * over the network come first, since V8 would discard code that it had compiled without them.
 */
async function warmUp(site: Site, traders: Traders, { way, settings, seconds }: WarmUp): Promise<void> {
  const last = settings.at(-1) as Setting;
  await traders.started();
  await runCell(site, traders, { way, ...last, seconds: 0.05 * seconds });
  await runCell(site, traders, { way, load: last.load, seconds: 0.95 * seconds });
}
