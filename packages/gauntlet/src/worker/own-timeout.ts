/** Tells a call that has just reached its own short deadline from one that has failed. */
import type { QuorumError } from 'holdfast';
import type { AcquireMode } from './settings.ts';

/** The upper bound of a short wait. */
export const SHORT_MS = 40;

/** With many callers, the reply of the server, or of a majority, may come too late for a very short wait. */
export function isOwnTimeout(mode: AcquireMode, error: Error, tookMs: number): boolean {
  if (mode === 'abort') return error.name === 'TimeoutError';
  if (mode !== 'short') return false;
  if (error.name !== 'QuorumError') return ['AcquireTimeoutError', 'ConnectionError'].includes(error.name);
  const { votes, majority } = error as QuorumError;
  const reasons = votes.flatMap(({ reason }) => reason ?? []);
  const lacksMajority = votes.length - reasons.length < majority;
  // However short the wait, the library gives a reply 50 ms, which is more than SHORT_MS.
  return tookMs >= SHORT_MS && lacksMajority && reasons.every(({ name }) => name === 'ConnectionError');
}
