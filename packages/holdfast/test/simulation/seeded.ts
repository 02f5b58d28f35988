/**
 * Runs simulations in virtual time, with all random numbers taken from one seed. Each purpose has its own
 * generator, so that a further packet or retry in the library does not change who calls when.
 */
import crypto from 'node:crypto';
import { seededRandom } from '../../../testkit/src/random.ts';
import { type Owner, VirtualTime } from './virtual-time.ts';

const PURPOSES = ['arrivals', 'network', 'library', 'jobs'] as const;

export interface Simulation {
  readonly time: VirtualTime;
  /** For arrivals, and whatever else the scenario decides. `Math.random` belongs to the library. */
  readonly random: () => number;
  /** For the delays and losses of packets. */
  readonly networkRandom: () => number;
}

/** Use `jobs` for the choices of a `Call`, whose number depends on the library's speed. */
export function generatorFor(purpose: (typeof PURPOSES)[number], seed: number): () => number {
  return seededRandom(PURPOSES.length * seed + PURPOSES.indexOf(purpose));
}

/** Never restarted: the library's pool of bytes outlives a run, so the same bytes could repeat a holderId. */
const noise = seededRandom(-1);

/** Replaces the library's sources of randomness during `run`. */
export async function withSeededLibrary<T>(seed: number, run: () => Promise<T>): Promise<T> {
  const real = { random: Math.random, fill: crypto.randomFillSync };
  Math.random = generatorFor('library', seed);
  crypto.randomFillSync = ((bytes: Buffer) => {
    for (let i = 0; i < bytes.length; i++) bytes[i] = noise() * 256;
    return bytes;
  }) as typeof real.fill;
  try {
    return await run();
  } finally {
    Math.random = real.random;
    crypto.randomFillSync = real.fill;
  }
}

/** Installs virtual time, which `run` has to advance by itself. */
export function seeded<T>(seed: number, run: (simulation: Simulation) => Promise<T>): Promise<T> {
  const time = new VirtualTime();
  const [random, networkRandom] = [generatorFor('arrivals', seed), generatorFor('network', seed)];
  const uninstall = time.install();
  return withSeededLibrary(seed, () => run({ time, random, networkRandom })).finally(uninstall);
}

/** Runs `scenario` in the simulated process `owner`, and advances time until no events remain. */
export function play<T>(
  seed: number,
  scenario: (simulation: Simulation, owner: Owner) => Promise<T>,
): Promise<T> {
  return seeded(seed, async (simulation) => {
    const { time } = simulation;
    const owner = { pausedUntil: 0, isDead: false };
    const outcome = time.as(owner, () => scenario(simulation, owner));
    outcome.catch(() => {});
    // The scenario may await a promise before it schedules its first event.
    time.at(0, 'timer', undefined, () => {});
    await time.run(() => false);
    return outcome;
  });
}
