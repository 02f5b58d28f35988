/** What may be wrong with a lock. The names are those of `--json`. */
export const FAULTS = [
  'no-expiry',
  'expiry-in-second-step',
  'ttl-check-never-true',
  'blind-delete',
  'compare-then-delete',
  'no-owner',
  'releases-others-lock',
  'fails-open',
  'client-clock',
  'breaks-others-lock',
  'blind-renew',
  'semaphore-leak',
  'count-then-add',
  'two-holders',
  'released-early',
] as const;

export type Fault = (typeof FAULTS)[number];

export type Confidence = 'certain' | 'likely';
