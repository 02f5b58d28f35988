/** What the manual says about callers with different limits: how much they may hold, and who has to be served. */
import { type LimitHistory, overridesIn } from '../../../testkit/src/ceiling.ts';
import type { Attempt, History, Hold } from './history.ts';
import { lingersMs, originOf, SETTLED_MS, takesTurns } from './model.ts';

export const STALLED = 'waited for permits that every limit allows';

type Limited = Attempt & { readonly wants: NonNullable<Attempt['wants']> };

const limitedIn = ({ attempts }: History) =>
  attempts.filter((one): one is Limited => one.wants !== undefined);

/** When a request that was sent at this time has certainly arrived. */
function arrivedAt(history: History, sentAt: number): number {
  const ms = history.topology === 'memory' ? 10 : SETTLED_MS;
  let at = sentAt + ms;
  while (history.healthyMs(sentAt, at) < ms - 1) at += ms;
  return at;
}

/** @param certain the holds that count. An adopted lease counts for the call that acquired it. */
export function limitHistoryOf(history: History, certain: readonly Hold[]): LimitHistory {
  const calls = limitedIn(history).map((attempt) => {
    const holds = certain.filter((hold) => hold.name === 'main' && originOf(hold).attempt === attempt);
    const [first] = holds;
    const heldAt = Math.max(...holds.map((hold) => hold.heldAt));
    return {
      ...attempt.wants,
      id: `#${attempt.id}`,
      from: attempt.from,
      to: arrivedAt(history, attempt.to),
      takesTurns: takesTurns(history, attempt),
      held: first && !first.previous ? { from: first.from, to: heldAt, slots: first.slots } : undefined,
    };
  });
  return { calls, overrides: history.overrides };
}

/**
 * The calls that had to be served for this long, and were not. It leaves out the scenarios in which permits
 * can be taken without a visible holder.
 */
export function stalledWaiters(history: History, ms: number): Attempt[] {
  const calls = limitedIn(history);
  if (history.scenario.withTurns > 0 || history.scenario.options.minHoldMs) return [];
  return calls.filter((call) => {
    let since = call.from;
    for (let at = call.from; at < call.to; at += 50) {
      if (!hasToBeServed(history, calls, call, at)) since = at;
      else if (history.healthyMs(since, at) > ms) return true;
    }
    return false;
  });
}

/** Whether its permits are free under every limit, and only their own limit holds back the waiters ahead. */
function hasToBeServed(history: History, calls: readonly Limited[], call: Limited, at: number): boolean {
  const waiters = calls.filter(({ from, to }) => from <= at && at < to);
  // A waiting all() may hold permits, or wait for its lock.
  if (waiters.some(({ names }) => names.length > 1)) return false;
  const holds = history.holds.filter(
    (hold) => hold.name === 'main' && hold.from <= at && at <= hold.to + lingersMs(history, hold),
  );
  const overrides = overridesIn(history, { from: at, to: at }).map(({ limit }) => limit);
  // An operator's limit changes who has the same limit.
  if (overrides.some((limit) => limit !== undefined)) return false;

  const total = Math.min(...latestCalls(history, calls, at).map(({ wants }) => wants.limit));
  const heldWith = (limit: number) => holds.filter((hold) => originOf(hold).attempt.wants?.limit === limit);
  const isHeldBack = ({ limit, permits }: Limited['wants']) =>
    permitsOf(holds) + permits <= total &&
    permitsOf(heldWith(limit).filter(({ to }) => at <= to)) + permits > limit;

  const { limit } = call.wants;
  const upToCall = waiters
    .filter(({ from }) => from < arrivedAt(history, call.from))
    .map(({ wants }) => wants);
  const others = upToCall.filter((wants) => wants.limit !== limit);
  // Any waiter with the same limit may be served first.
  const wanted = permitsOf(upToCall) - permitsOf(others);
  const fits = permitsOf(holds) + wanted <= total && permitsOf(heldWith(limit)) + wanted <= limit;
  if (!fits || !others.every(isHeldBack)) return false;
  if (!history.scenario.slots && history.topology !== 'quorum') return true;

  // The waiters ahead keep the slots below their limits. A quorum admits nobody while a slot is above the total.
  const slots = holds.flatMap((hold) => hold.slots);
  const lowest = Math.max(0, ...others.map((wants) => wants.limit));
  const free = Math.min(total, limit) - lowest - slots.filter((slot) => slot >= lowest).length;
  const hasSlots = holds.every((hold) => hold.slots.length > 0);
  return hasSlots && free >= wanted && slots.every((slot) => slot < total);
}

const permitsOf = (some: readonly { readonly permits: number }[]) =>
  some.reduce((sum, { permits }) => sum + permits, 0);

/** The calls that may be the latest one at this time. One that keeps waiting does not become later by that. */
function latestCalls(history: History, calls: readonly Limited[], at: number): Limited[] {
  const isAlone = ({ names }: Limited) => names.length === 1;
  const begun = calls.filter(({ from }) => from <= at);
  const heard = begun.filter(
    (one) => isAlone(one) && ['granted', 'AcquireTimeoutError'].includes(one.outcome ?? ''),
  );
  const replacedAt = Math.max(...heard.map(({ from }) => from));
  return begun.filter((one) => arrivedAt(history, isAlone(one) ? one.from : one.to) >= replacedAt);
}
