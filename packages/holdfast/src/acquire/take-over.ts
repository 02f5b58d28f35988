/** Takes over a lock or permits that are held under the same `identifier`, for work that starts again after a crash. */

import type { Lease } from '../lease/lease.ts';
import type { Acquirable } from '../store/store.ts';
import { tryOnce, type Wanted } from './acquire.ts';

/**
 * Acquires the lock if it is free or held under this identity. Resolves with `undefined` if somebody else holds it. One round trip if it is
 * free, else two.
 * @param cooled adds the lock's `minHoldMs` and `cooldownMs` to a target
 */
export async function takeOver(
  wanted: Wanted<Lease>,
  identity: string,
  stored: Acquirable,
  cooled: (target: Acquirable) => Acquirable,
): Promise<Lease | undefined> {
  return (await tryOnce(wanted)) ?? (await takeHeld(wanted, identity, stored, cooled));
}

/** The same, but only if it is held under this identity. One round trip. */
export async function takeHeld<L>(
  wanted: Wanted<L>,
  identity: string,
  stored: Acquirable,
  cooled: (target: Acquirable) => Acquirable,
): Promise<L | undefined> {
  const from = { value: identity, slots: [] };
  const acquire: Acquirable['acquire'] = async (request, limits, late) =>
    (await stored.adopt?.(from, request, limits, late)) ?? {
      status: 'busy',
      remainingMs: -1,
      foreign: false,
    };
  const target = cooled(Object.create(stored, { acquire: { value: acquire } }));
  return await tryOnce({ ...wanted, target });
}
