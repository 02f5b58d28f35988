/**
 * All rules. To add one:
 *
 * 1. Mark its findings in faulty code in `test/forms`, beside similar code that is correct.
 * 2. Append its name to `fault.ts`, write its file in `faults/` (`no-expiry.ts` is a short one), and list it here.
 * 3. Give it a scenario in the lab, and run `scripts/generate/drawings.mjs`.
 * 4. Give it an example in `test/fixes`, which applies its fix and runs the result.
 * 5. Add it to the table in the package's README.
 */
import type { Fault } from './fault.ts';
import { blindDelete } from './faults/blind-delete.ts';
import { blindRenew } from './faults/blind-renew.ts';
import { breaksOthersLock } from './faults/breaks-others-lock.ts';
import { clientClock } from './faults/client-clock.ts';
import { compareThenDelete } from './faults/compare-then-delete.ts';
import { countThenAdd } from './faults/count-then-add.ts';
import { expiryInSecondStep } from './faults/expiry-in-second-step.ts';
import { failsOpen } from './faults/fails-open.ts';
import { noExpiry } from './faults/no-expiry.ts';
import { noOwner } from './faults/no-owner.ts';
import { releasedEarly } from './faults/released-early.ts';
import { releasesOthersLock } from './faults/releases-others-lock.ts';
import { semaphoreLeak } from './faults/semaphore-leak.ts';
import { ttlCheckNeverTrue } from './faults/ttl-check-never-true.ts';
import { twoHolders } from './faults/two-holders.ts';
import type { Rule } from './rule.ts';

/** Findings on the same line are reported in this order. */
export const RULES: Readonly<Record<Fault, Rule>> = {
  'two-holders': twoHolders,
  'client-clock': clientClock,
  'no-expiry': noExpiry,
  'expiry-in-second-step': expiryInSecondStep,
  'blind-delete': blindDelete,
  'compare-then-delete': compareThenDelete,
  'no-owner': noOwner,
  'blind-renew': blindRenew,
  'ttl-check-never-true': ttlCheckNeverTrue,
  'releases-others-lock': releasesOthersLock,
  'breaks-others-lock': breaksOthersLock,
  'fails-open': failsOpen,
  'semaphore-leak': semaphoreLeak,
  'count-then-add': countThenAdd,
  'released-early': releasedEarly,
};
