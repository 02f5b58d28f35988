/** The leases behind a `Lock` of redlock: one for each resource. */

import { NotAdoptedError } from '../../errors.ts';
import type { Holdfast } from '../../holdfast.ts';
import { detachedText } from '../../lease/detached.ts';
import { LeaseSet } from '../../lease/lease-set.ts';
import { Lock } from '../../primitives/lock.ts';
import { tokenIn } from '../../protocol/holder-id.ts';
import { acquireWithRetries, type RetryPolicy } from '../drop-in/retry.ts';

/** `leases` is `undefined` once they are released. */
export interface LockLeases {
  leases: LeaseSet | undefined;
}

interface Rules {
  readonly ttlMs: number;
  readonly renew: boolean;
}

/** Acquires all resources, or none. */
export async function take(
  holdfast: Holdfast,
  resources: readonly string[],
  { ttlMs, renew }: Rules,
  policy: RetryPolicy,
): Promise<LeaseSet> {
  const [only] = resources;
  if (only === undefined || resources.length > 1) {
    const all = holdfast.all(resources);
    return await acquireWithRetries((waitMs) => all.acquire({ ttlMs, renew, waitMs }), policy);
  }
  const lock = holdfast.lock(only);
  // Its value may be given to another process, so it is no other lease's.
  const take = (waitMs: number) => Lock.acquireAs(lock, { ttlMs, renew, waitMs });
  return new LeaseSet([await acquireWithRetries(take, policy)]);
}

/**
 * The `value` of redlock's `Lock`. Locks that one script has acquired have the same value; otherwise it lists all values, separated by
 * spaces.
 */
export function jointValue({ leases }: LeaseSet): string {
  const values = leases.map(({ holderId }) => holderId);
  return new Set(values).size === 1 ? (values[0] ?? '') : values.join(' ');
}

/**
 * Takes over the leases that another process, or another `Lock`, holds under this value. They are lost there.
 * Rejects with a `NotAdoptedError` if there are none.
 */
export async function takeOver(
  holdfast: Holdfast,
  resources: readonly string[],
  value: string,
  rules: Rules,
): Promise<LeaseSet> {
  const values = value.split(' ');
  const [name = ''] = resources;
  if (!values.every((one) => tokenIn(one) !== undefined)) throw new NotAdoptedError({ kind: 'lock', name });
  const text = (name: string, i: number) =>
    detachedText({
      kind: 'lock',
      name,
      key: name,
      lease: values[i] ?? values[0] ?? '',
      cooldownMs: undefined,
    });
  const { names } = holdfast.all(resources);
  return new LeaseSet(await Promise.all(names.map((name, i) => holdfast.adopt(text(name, i), rules))));
}
