/** A row of the dashboard's list: what is sent to the browser about each lock. Pure functions. */
import type { Renewal } from '../../protocol/terms.ts';
import type { CheckedLock } from './health-check.ts';

/** It has no expiry, so that it does not change with each renewal. */
export interface Row extends Omit<CheckedLock, 'key' | 'queues' | 'leases' | 'token'> {
  /** The holder of the oldest lease; `''` if there is none. */
  readonly clientId: string;
  /** The token of that lease, or 0. */
  readonly fencingToken: number;
  /** How many leases have a holder. */
  readonly leases: number;
  /** The worst state among the leases, and how many are in it. Missing if all are on time. */
  readonly renewal: { readonly state: Renewal['state']; readonly leases: number } | undefined;
}

const WORST_FIRST = ['missed', 'reserved', 'unknown'] as const;

export function rowOf({ key: _key, queues: _queues, token: _token, leases, ...lock }: CheckedLock): Row {
  const { clientId = '', fencingToken = 0 } = leases[0] ?? {};
  const byState = Object.groupBy(leases, ({ renewal }) => renewal.state);
  const state = WORST_FIRST.find((one) => byState[one]);
  const renewal = state && { state, leases: byState[state]?.length ?? 0 };
  return { ...lock, clientId, fencingToken, leases: leases.length, renewal };
}

export function isSameRow(a: Row, b: Row | undefined): boolean {
  return (
    b !== undefined &&
    a.kind === b.kind &&
    a.fencingToken === b.fencingToken &&
    a.clientId === b.clientId &&
    a.held === b.held &&
    a.leases === b.leases &&
    a.waiting === b.waiting &&
    a.unconfirmed === b.unconfirmed &&
    a.overloaded === b.overloaded &&
    a.limit === b.limit &&
    a.limitSetMs === b.limitSetMs &&
    a.renewal?.state === b.renewal?.state &&
    a.renewal?.leases === b.renewal?.leases &&
    a.longHold === b.longHold &&
    a.inCycle === b.inCycle
  );
}
