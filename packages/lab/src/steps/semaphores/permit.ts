/** What the actors do with a permit of any of the semaphores, and the initial state of these. */
import { EPOCH_MS } from '../../explore/actor.ts';
import type { Command, ExploredActor } from '../../explore/scenario.ts';

/** A permit that was not refreshed for this long counts as given up. */
export const TIMEOUT_MS = 10_000;

/** The sorted set of times, and the further keys of the fair semaphore. */
export const KEYS = { time: 'seats', owner: 'seats:owner', counter: 'seats:counter' } as const;

export function isBelow(rank: unknown, limit: number): boolean {
  // Without a rank, the entry has already been removed as too old.
  return rank !== null && Number(rank) < limit;
}

/** Releases the permit. Has no effect for an actor without one. */
type Release = (actor: ExploredActor, id: string) => Promise<unknown>;
type Acquire = (actor: ExploredActor) => Promise<string | undefined>;

/** Acquires a permit, works, and releases it. The actor counts as working until the permit is free. */
export function acquiresAndReleases(acquire: Acquire, release: Release) {
  return async (actor: ExploredActor): Promise<boolean> => {
    const id = await acquire(actor);
    if (id === undefined) return false;
    actor.enter();
    await release(actor, id);
    actor.leave();
    return true;
  };
}

/** Acquires a permit, and keeps it until the end of the interleaving. */
export function acquiresAndHolds(acquire: Acquire) {
  return async (actor: ExploredActor): Promise<boolean> => {
    if ((await acquire(actor)) === undefined) return false;
    return holdsPermit(actor);
  };
}

/** Has a permit from the beginning, which the setup has made, and sends nothing. */
export async function holdsPermit(actor: ExploredActor): Promise<never> {
  actor.enter();
  return new Promise(() => {});
}

/** The setup of a fair semaphore in which `id` has acquired its permit `agoMs` ago. */
export function existingHolder(id: string, { agoMs }: { agoMs: number }): readonly Command[] {
  return [
    ['ZADD', KEYS.time, EPOCH_MS - agoMs, id],
    ['ZADD', KEYS.owner, 1, id],
    ['SET', KEYS.counter, 1],
  ];
}
