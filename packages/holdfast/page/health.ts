/** Says whether a holder is healthy, for the detail view. */
import type { Holder, Row } from './data.ts';
import { formatDuration, formatHoldTime } from './format.ts';

const LATE_MS = 1_000;

interface Health {
  readonly state: 'healthy' | 'silent' | 'hung' | 'long';
  readonly text: string;
}

/** @param row the lock's row in the list, which knows what the lease itself does not show */
export function healthOf(holder: Holder, row: Row | undefined): Health {
  const renewal = renewalOf(holder, row);
  const { usualMs, limitMs = Infinity } = row?.longHold ?? {};
  if (renewal.state === 'silent' || (holder.heldForMs ?? 0) <= limitMs) return renewal;
  const usual =
    usualMs === undefined
      ? 'the usual hold time is unknown. A leader or a long job looks the same'
      : `a hold usually ends within ${formatHoldTime(usualMs)}`;
  return {
    state: usualMs === undefined ? 'long' : 'hung',
    text: `This holder may be hung: others are waiting, and ${usual}. ${renewal.text}`,
  };
}

function renewalOf(
  { heldForMs = 0, remainingMs = 0, ttlMs, fencingToken }: Holder,
  row: Row | undefined,
): Health {
  const left = formatDuration(remainingMs);
  // A lease with `maxHoldMs` or `renewEveryMs` does not report its ttl either, although it is renewed.
  if (ttlMs === undefined) return { state: 'healthy', text: `Expires in ${left} unless renewed.` };
  const since = Math.min(ttlMs - remainingMs, heldForMs);
  const dead = `this process is dead, paused or stuck. The lease expires in ${left}.`;
  if (since > ttlMs / 3 + LATE_MS)
    return { state: 'silent', text: `No renewal for ${formatDuration(since)}: ${dead}` };
  if (row?.silent && !row.byAnother && row.fencingToken === fencingToken)
    return { state: 'silent', text: `No renewal: ${dead}` };
  // A minimum hold time keeps the expiry beyond the TTL, which hides the time of the last renewal.
  if (since < -LATE_MS) return { state: 'healthy', text: `Reserved for another ${left}.` };
  return {
    state: 'healthy',
    text: `Renewed ${formatDuration(since)} ago; expires in ${left} unless renewed.`,
  };
}
