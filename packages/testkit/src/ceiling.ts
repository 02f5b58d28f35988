/**
 * The manual's rule for a semaphore's limits, as a check of what its callers and operators saw. They cannot see
 * when the server acted, so a breach is reported only if no order of the messages explains it.
 */

/** One acquire of the semaphore. */
export interface LimitedCall {
  readonly id: string;
  readonly limit: number;
  readonly permits: number;
  readonly from: number;
  /** The last time at which a server may have got one of its requests. */
  readonly to: number;
  /** With `localTurns`, it may be served without passing its limit to the server. */
  readonly takesTurns?: boolean;
  /** When its permits were certainly taken, including `to`. */
  readonly held?: Held | undefined;
}

interface Held {
  readonly from: number;
  readonly to: number;
  readonly slots: readonly number[];
}

/** One `setLimit()`, or without a limit, one `removeLimit()`. */
export interface Override {
  readonly limit: number | undefined;
  readonly from: number;
  /** `Infinity` if it has failed, since it may then take effect at any time. */
  to: number;
}

/** What happened to one name. */
export interface LimitHistory {
  readonly calls: readonly LimitedCall[];
  readonly overrides: readonly Override[];
}

export const BREACHES = {
  own: 'callers hold more than the limit that they pass',
  slot: "a slot is not below its caller's limit",
  total: 'more permits are in use than the latest limit allows',
} as const;

export type Breach = readonly [rule: (typeof BREACHES)[keyof typeof BREACHES], detail: string];

type Holder = LimitedCall & { readonly held: Held };
type Window = Pick<Held, 'from' | 'to'>;

const isHolder = (call: LimitedCall): call is Holder => call.held !== undefined;
const highest = (numbers: readonly number[]) => numbers.reduce((a, b) => Math.max(a, b), -Infinity);

export function* breachesOf(history: LimitHistory): Generator<Breach> {
  const holders = history.calls.filter(isHolder);
  for (const holder of holders) {
    const { limit, held } = holder;
    const all = holders.filter((one) => one.held.from <= held.from && held.from <= one.held.to);
    const alike = all.filter((one) => one.limit === limit);
    /** When the server granted the last of these leases. It then had all the others. */
    const lastGrantOf = (some: readonly Holder[]): Window => ({
      from: highest(some.map(({ from }) => from)),
      to: held.from,
    });
    const slotLimit = ownLimit(history, limit, lastGrantOf([holder]));
    if (held.slots.some((slot) => slot >= slotLimit))
      yield [BREACHES.slot, `${format(holder)} has the slots ${held.slots}, and may have ${slotLimit}`];
    yield* excess(BREACHES.own, alike, ownLimit(history, limit, lastGrantOf(alike)));
    yield* excess(BREACHES.total, all, totalLimit(history, lastGrantOf(all), all));
  }
}

function* excess(rule: Breach[0], holders: readonly Holder[], limit: number): Generator<Breach> {
  const permits = holders.reduce((sum, holder) => sum + holder.permits, 0);
  if (holders.length > 0 && permits > limit)
    yield [rule, `${permits} of ${limit}: ${holders.map(format).join(', ')}`];
}

const format = ({ id, permits, limit, held }: Holder): string =>
  `${id} (${permits} with limit ${limit}, from ${held.from.toFixed(1)})`;

/** The most that the callers with this limit may have had at some time in the window. */
function ownLimit(history: LimitHistory, own: number, window: Window): number {
  const under = (override: Override) => {
    const { limit = own } = override;
    return limit <= own || latestLimits(history, override).includes(own) ? limit : own;
  };
  return highest(overridesIn(history, window).map(under));
}

/** The most that all callers together may have had when the last of these holders was granted. */
function totalLimit(history: LimitHistory, window: Window, holders: readonly Holder[]): number {
  const latest = latestLimits(history, window, holders);
  return highest(overridesIn(history, window).flatMap(({ limit }) => limit ?? latest));
}

const NO_OVERRIDE: Override = { limit: undefined, from: -Infinity, to: -Infinity };

/** The overrides that may have been the latest at some time in the window. */
export function overridesIn({ overrides }: Pick<LimitHistory, 'overrides'>, window: Window): Override[] {
  const replacedAt = highest(overrides.filter(({ to }) => to < window.from).map(({ from }) => from));
  return [NO_OVERRIDE, ...overrides].filter(({ from, to }) => from <= window.to && to >= replacedAt);
}

/**
 * The limits that may have been passed last at some time in the window. A call passes its limit for as long as
 * it waits. Before the first call, they are those that may come first.
 * @param granted holders that the server had granted by that time
 */
function latestLimits({ calls }: LimitHistory, window: Window, granted: readonly Holder[] = []): number[] {
  const heard = calls.filter(isHolder).filter(({ takesTurns }) => !takesTurns);
  const earlier = heard.filter((call) => call.held.from < window.from || granted.includes(call));
  const replacedAt = highest(earlier.map(({ from }) => from));
  const firstHeardAt = -highest(heard.map(({ held }) => -held.from));
  const until = Math.max(window.to, firstHeardAt);
  return calls.filter(({ from, to }) => from <= until && to >= replacedAt).map(({ limit }) => limit);
}
