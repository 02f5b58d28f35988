/**
 * Tells whether the rule of `lua/parts/queue/overload.lua` is in force, and has to change with it. This is
 * not a script, because the read-only user of `holdfast audit` may not run any. Pure functions.
 */

/** The same number is in `lua/parts/constants.lua`. */
const OVERLOAD_STRIKES = 8;
/** See `lua/parts/queue/overload-record.lua`. */
const RECORD = /^overload (\d+) (\d+) (\d+) (\d+) (\d+) /;

/** A class of callers that keep running out of time. */
interface GivingUp {
  readonly patienceClass: number;
  readonly patienceUs: number;
}

interface Queued {
  readonly patienceClass: number;
  readonly ticket: number;
}

/** @param members those of the `offers` key */
export function classesGivingUp(members: readonly string[], nowUs: number): GivingUp[] {
  return members.flatMap((member) => {
    const fields = RECORD.exec(member)?.slice(1).map(Number) ?? [];
    const [patienceClass = 0, strikes = 0, sinceUs = 0, lastUs = 0, patienceUs = 0] = fields;
    const isRecent = Math.abs(nowUs - lastUs) < 2 * patienceUs;
    const keepsHappening = strikes >= OVERLOAD_STRIKES && lastUs - sinceUs >= patienceUs / 8;
    return isRecent && keepsHappening ? [{ patienceClass, patienceUs }] : [];
  });
}

/**
 * Whether a waiter would lose its turn to a newer one. The script only asks that of the first waiter. A mark
 * that did so would flicker whenever a patient caller is first, or one that was moved to the front.
 * @param waiters the first and the last 100
 */
export function isOverloaded(
  classes: readonly GivingUp[],
  waiters: readonly Queued[],
  nowUs: number,
): boolean {
  return classes.some(({ patienceClass, patienceUs }) => {
    const used = waiters
      .filter((one) => one.patienceClass === patienceClass)
      .map(({ ticket }) => (nowUs - ticket) / patienceUs);
    const newest = Math.min(...used);
    return used.some((share) => share >= 0.5 && share <= 1.25 && share - newest >= 0.25);
  });
}
