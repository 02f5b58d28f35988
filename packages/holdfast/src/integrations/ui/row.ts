/** A row of the dashboard's list: what is sent to the browser about each lock. Pure functions. */
import type { Renewal } from '../../protocol/terms.ts';
import type { CheckedLock } from './health-check.ts';

/** It has no expiry, so that it does not change with each renewal. */
export interface Row extends Omit<CheckedLock, 'key' | 'queues' | 'leases' | 'token' | 'suspect'> {
  /** The holder of the lease that the row names; `''` if there is none. */
  readonly clientId: string;
  /** The token of that lease, or 0. */
  readonly fencingToken: number;
  /** Whether that lease is the oldest. Another is named if it has missed a renewal, or is in a deadlock. */
  readonly isOldest: boolean;
  /** How many leases have a holder. */
  readonly leases: number;
  /** The BullMQ queues that may have parked jobs for this name, which `waiting` leaves out. */
  readonly parkedIn: readonly string[] | undefined;
  /** The worst state among the leases, and how many are in it. Missing if all are on time. */
  readonly renewal: { readonly state: Renewal['state']; readonly leases: number } | undefined;
}

const WORST_FIRST = ['missed', 'reserved', 'unknown'] as const;

export function rowOf(checked: CheckedLock, parkedIn: Row['parkedIn']): Row {
  const { key: _key, queues: _queues, token: _token, leases, suspect, ...lock } = checked;
  const byState = Object.groupBy(leases, ({ renewal }) => renewal.state);
  const state = WORST_FIRST.find((one) => byState[one]);
  const renewal = state && { state, leases: byState[state]?.length ?? 0 };
  const named = byState.missed?.[0] ?? leases.find(({ clientId }) => clientId === suspect) ?? leases[0];
  const { clientId = '', fencingToken = 0 } = named ?? {};
  return {
    ...lock,
    clientId,
    fencingToken,
    isOldest: named === leases[0],
    leases: leases.length,
    renewal,
    parkedIn,
  };
}
