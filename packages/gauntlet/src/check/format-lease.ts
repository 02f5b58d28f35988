import type { ObservedLease } from './evidence.ts';

/** Times are in ms, on the clock of the histories. */
export function formatLease({
  id,
  permits,
  token,
  slots,
  from,
  to,
  validUntil,
  outcome,
}: ObservedLease): string {
  const numbers = slots.map(([slot]) => slot).join(' ');
  const times = `from ${from.toFixed(1)} to ${to.toFixed(1)}, valid until ${validUntil.toFixed(1)}`;
  return `\n  ${permits} by ${id} with token ${token}, slots [${numbers}], ${times}, ${outcome ?? 'not released'}`;
}
