/** When the requests of an open-loop workload arrive. */
import { uniformFloat64 } from 'pure-rand/distribution/uniformFloat64';
import { xoroshiro128plus } from 'pure-rand/generator/xoroshiro128plus';

export interface Arrival {
  /** In ms from the start. */
  readonly at: number;
  readonly process: number;
}

/**
 * A Poisson process with a fixed number of arrivals, so that even a short run has exactly the stated load.
 */
export function scheduleOf(perSecond: number, runMs: number, processes: number, seed = 1): Arrival[] {
  const generator = xoroshiro128plus(seed);
  // The first outputs after a small seed are poorly mixed.
  generator.jump();
  const random = () => uniformFloat64(generator);
  const arrivals = Array.from({ length: Math.round((perSecond * runMs) / 1_000) }, () => ({
    at: random() * runMs,
    process: Math.floor(random() * processes),
  }));
  return arrivals.sort((a, b) => a.at - b.at);
}
