import type { Holdfast } from 'holdfast';

const MAX_HOLD_MS = 5_000;

interface Payment {
  id: string;
  wallet: number;
  cents: number;
}

/** Credits a payment once. After a rejection, it is safe to call it again. */
export function deposit(holdfast: Holdfast, { id, wallet, cents }: Payment) {
  return holdfast.lock(`wallet:${wallet}`, { maxHoldMs: MAX_HOLD_MS }).transact(
    [
      ['GET', `balance:${wallet}`],
      ['EXISTS', `credited:${id}`],
    ],
    ([balance, credited], tx) => {
      if (credited) return;
      // Redis applies these together, and only if the lock is still held.
      tx.write(['SET', `balance:${wallet}`, Number(balance) + cents]);
      tx.write(['SET', `credited:${id}`, 1, 'EX', 7 * 86_400]);
    },
  );
}
