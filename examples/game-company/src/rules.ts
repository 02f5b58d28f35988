/* Parameters of the simulation. */

/** The marketplace's limit on concurrent calls per account. Every account's semaphore has the same limit. */
export const LIMIT = 5;
export const ACCOUNTS = 20;
/** The first few accounts get most of the calls, so that their limit is reached all the time. */
const HOT_ACCOUNTS = 3;
const HOT_SHARE = 0.6;

/** One worker process each. */
export const PROCESSES = ['A', 'B', 'C', 'D'];
export const TASKS_EACH = 50;
export const TASKS = PROCESSES.length * TASKS_EACH;

/** How long a lease lasts if its process dies or cannot reach Redis. */
export const TTL_MS = 2_000;

interface Range {
  readonly min: number;
  readonly max: number;
}

export const CALL_MS: Range = { min: 10, max: 40 };
/** Between two calls of a task. */
export const PAUSE_MS: Range = { min: 80, max: 240 };
/** After "busy", before the task tries another account. */
export const BUSY_PAUSE_MS: Range = { min: 20, max: 60 };
/** How long the marketplace blocks an account that went over the limit. */
export const BLOCKED_MS = 100;

export function between({ min, max }: Range): number {
  return min + Math.random() * (max - min);
}

/** From 1. */
export function pickAccount(): number {
  const hot = Math.random() < HOT_SHARE;
  const [first, count] = hot ? [1, HOT_ACCOUNTS] : [1 + HOT_ACCOUNTS, ACCOUNTS - HOT_ACCOUNTS];
  return first + Math.floor(Math.random() * count);
}

/** The semaphore of an account. */
export function semaphoreName(account: number): string {
  return `account:${account}`;
}
