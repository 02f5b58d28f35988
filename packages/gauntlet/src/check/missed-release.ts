/**
 * The allowance in C6 for builds with a known fault: over a quorum, a caller of several permits can miss a
 * release, and then waits for its next poll.
 */
import type { Version } from '../builds.ts';
import type { Evidence } from './evidence.ts';
import { FREE_MS, type HandOff } from './liveness.ts';

/** Listed one by one, so that a new release does not inherit the allowance. */
const AFFECTED: readonly Version[] = [
  '0.1.0',
  '1.0.0',
  '1.1.0',
  '1.2.0',
  '1.3.0',
  '1.4.0',
  '1.5.0',
  '1.6.0',
  '1.6.0+257afb19',
  '1.7.0',
  '1.7.0+3f2c473a',
  '1.8.0',
];

/** The time after which the first waiter polls. */
const POLL_MS = 1_000;

/** True if such a caller of an affected build ended this hand-off within one poll. */
export function isMissedRelease({ name, from, to, chargedMs }: HandOff, { leases }: Evidence): boolean {
  if (chargedMs <= FREE_MS || chargedMs > POLL_MS + FREE_MS) return false;
  return leases
    .filter((lease) => lease.name === name && AFFECTED.includes(lease.version) && lease.permits > 1)
    .some((lease) => lease.requestedAt <= from && lease.from === to);
}
