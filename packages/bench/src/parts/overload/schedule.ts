/** When the requests of an open-loop workload arrive, and which name each one locks. */
import { uniformFloat64 } from 'pure-rand/distribution/uniformFloat64';
import { xoroshiro128plus } from 'pure-rand/generator/xoroshiro128plus';

export interface Traffic {
  readonly perSecond: number;
  readonly runMs: number;
  readonly names: number;
  /** The exponent of the names' Zipf distribution; 0 is uniform. */
  readonly skew: number;
}

export interface Arrival {
  /** In ms from the start. */
  readonly at: number;
  /** The rank of the name, from 0. */
  readonly name: number;
  readonly process: number;
}

/**
 * A Poisson process with a fixed number of arrivals, so that even a short run has exactly the stated load.
 */
export function scheduleOf({ perSecond, runMs, names, skew }: Traffic, processes: number): Arrival[] {
  const generator = xoroshiro128plus(1);
  // The first outputs after a small seed are poorly mixed.
  generator.jump();
  const random = () => uniformFloat64(generator);
  let total = 0;
  const cumulative = Array.from({ length: names }, (_, rank) => {
    total += (rank + 1) ** -skew;
    return total;
  });
  const arrivals = Array.from({ length: Math.round((perSecond * runMs) / 1_000) }, () => {
    const drawn = random() * total;
    const name = cumulative.findIndex((weight) => weight >= drawn);
    return { at: random() * runMs, name, process: Math.floor(random() * processes) };
  });
  return arrivals.sort((a, b) => a.at - b.at);
}
