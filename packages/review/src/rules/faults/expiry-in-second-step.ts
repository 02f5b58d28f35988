/** Example: `SETNX key token` or `INCR key`, and then `EXPIRE key 30`. */
import { callStack } from '../../analysis/values/event.ts';
import { atomicAcquire } from '../fixes.ts';
import type { Hold } from '../hold.ts';
import type { Attempts } from '../lock.ts';
import { type Rule, type Violation, violation } from '../rule.ts';
import { expiries } from '../timeout.ts';

export const expiryInSecondStep: Rule = {
  title: 'The expiry is set by a second command',
  why: 'If the holder crashes between the two commands, the lock never expires.',
  fix: (client, ttl, kind) =>
    kind === 'semaphore'
      ? 'take the permit and set the expiry in one script, or in one MULTI/EXEC'
      : atomicAcquire(client, ttl),
  shown: { step: '2', scenario: 'a crash between SETNX and EXPIRE' },
  checkLock: check,
  checkSemaphore: check,
};

function check({ won }: Attempts): Violation[] {
  const hold = won.find(expiresSeparately);
  return hold ? [secondStep(hold)] : [];
}

/** If one wrapper sends both commands, the bug is the wrapper's and not that of each caller. */
function secondStep(hold: Hold): Violation {
  const { scope, line } = hold.acquire;
  const sendsBoth = expiries(hold).some(({ event }) =>
    callStack(event).some((frame) => frame.scope === scope),
  );
  return {
    ...violation('expiry-in-second-step', hold.acquire),
    ...(sendsBoth && { file: scope.unit.path, line }),
  };
}

function expiresSeparately(hold: Hold): boolean {
  const [first] = expiries(hold);
  return (
    hold.acquire.timeout === 'no' &&
    first !== undefined &&
    (first.event.atomic === undefined || first.event.atomic !== hold.acquire.atomic)
  );
}
