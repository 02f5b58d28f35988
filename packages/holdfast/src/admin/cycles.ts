/** Finds the locks whose holders wait for each other, for `deadlocks.ts`. Pure functions. */
import type { ProcessCard } from '../session/process-info.ts';

interface WantedLock {
  readonly name: string;
  readonly holders: readonly ProcessCard[];
  readonly waiters: readonly ProcessCard[];
}

interface Link {
  readonly name: string;
  readonly holder: ProcessCard;
}

/** `waiter` waits for the first lock, each holder for the next, and the last holder is in the waiter's process. */
export interface Cycle {
  readonly waiter: ProcessCard;
  readonly links: readonly [Link, ...Link[]];
}

type OwnerOf = (card: ProcessCard) => string;

const instanceOf: OwnerOf = ({ clientId }) => clientId;
const processOf: OwnerOf = ({ clientId, host, pid }) => (host === undefined ? clientId : `${host}/${pid}`);

/**
 * The shortest cycle through each wait that is on one. The instances of a process can block each other, and a
 * process can hold through one instance and wait through another, so both count as the owner of a wait.
 */
export function findCycles(locks: readonly WantedLock[]): Cycle[] {
  const all = [...cyclesAmong(locks, processOf), ...cyclesAmong(locks, instanceOf)];
  return [...new Map(all.map((one) => [`${one.waiter.clientId} ${one.links[0].name}`, one])).values()];
}

function cyclesAmong(all: readonly WantedLock[], ownerOf: OwnerOf): Cycle[] {
  // A wait for a lock that the same owner holds is left out, since its callers usually just take turns.
  const locks = all.map((lock) => {
    const holding = new Set(lock.holders.map(ownerOf));
    return { ...lock, waiters: lock.waiters.filter((one) => !holding.has(ownerOf(one))) };
  });
  const wanted = new Map<string, WantedLock[]>();
  for (const lock of locks) for (const one of lock.waiters) wanted.getOrInsert(ownerOf(one), []).push(lock);
  return locks.flatMap((start) => {
    // A breadth-first search: iterating over a map also visits what is added to it meanwhile.
    const toLock = new Map<WantedLock, readonly Link[]>([[start, []]]);
    const toOwner = new Map<string, Cycle['links']>();
    for (const [{ name, holders }, before] of toLock)
      for (const holder of holders) {
        const owner = ownerOf(holder);
        if (toOwner.has(owner)) continue;
        const links = [...before, { name, holder }] as readonly Link[] as Cycle['links'];
        toOwner.set(owner, links);
        for (const next of wanted.get(owner) ?? []) toLock.getOrInsert(next, links);
      }
    return start.waiters.flatMap((waiter) => {
      const links = toOwner.get(ownerOf(waiter));
      return links === undefined ? [] : [{ waiter, links }];
    });
  });
}
