/**
 * Finds the deadlines that a script enforces with the server's TIME. They count as a timeout and raise no
 * finding, so a comparison is not enough: the late branch has to take the key from its holder.
 */

import type { Path } from '../analysis/interpreter/interpreter.ts';
import { type Event, isOneOf } from '../analysis/values/event.ts';
import { identity } from '../analysis/values/value.ts';
import { groupBy } from '../multimap.ts';

/** The events of one call of a script, on one path. */
type Run = readonly Event[];

/** One branch of a comparison with the server's clock, on one path. */
interface Branch {
  readonly check: Extract<Event, { what: 'server-time' }>;
  readonly takeovers: readonly Event[];
  readonly run: Run;
}

/** Rewrites the comparisons that decide a takeover as `clock` events. Takes the paths of one entry point. */
export function withServerDeadlines(paths: readonly Path[]): readonly Path[] {
  if (!paths.some(({ events }) => events.some(({ what }) => what === 'server-time'))) return paths;
  const runs = paths.flatMap(({ events }) =>
    groupBy(
      events.filter(({ atomic }) => atomic !== undefined),
      ({ atomic }) => atomic,
    ),
  );
  const claims = [...new Set(runs.flatMap(claimsIn))];
  const branches = runs.flatMap((run): Branch[] =>
    run
      .filter((event) => event.what === 'server-time')
      .map((check) => ({ check, run, takeovers: takeoversAfter(check, run, claims) })),
  );
  const timeless = runs.filter((run) => !run.some(({ what }) => what === 'server-time'));
  const clocks = new Map<Event, Event[]>();
  for (const comparison of groupBy(branches, ({ check }) => check.comparison)) {
    const { atomic } = comparison[0].check;
    const others = timeless.filter(([first]) => first.atomic === atomic);
    const keys = keysDecidedBy(comparison, others);
    for (const { check } of keys.length > 0 ? comparison : [])
      clocks.set(
        check,
        keys.map((key) => ({ ...check, what: 'clock', key, server: check.isLate ? 'late' : 'early' })),
      );
  }
  return paths.map((path) => ({
    ...path,
    events: path.events.flatMap((event) => clocks.get(event) ?? event),
  }));
}

/**
 * The keys that are taken over after the deadline, in cases in which they are not before it.
 *
 * @param others the runs of the same call that do not compare the time
 */
function keysDecidedBy(comparison: readonly [Branch, ...Branch[]], others: readonly Run[]): string[] {
  const early = comparison.filter(({ check }) => !check.isLate);
  const late = comparison.filter(({ check }) => check.isLate);
  return [...new Set(late.flatMap(({ takeovers }) => takeovers.map(({ key }) => key)))].filter((key) => {
    const refusals = early.filter((branch) => refuses(branch, key)).flatMap(({ run }) => replyOf(run) ?? []);
    if (others.some((run) => refusesAtAnyTime(run, key, comparison[0].check.key, refusals))) return false;
    // A script that writes the key and still refuses its caller only keeps a record.
    const takes = (branch: Branch): boolean =>
      branch.takeovers.some(
        (one) => one.key === key && (isRemoval(one) || !refusals.includes(replyOf(branch.run) ?? '')),
      );
    return late.some(takes) && (!early.some(takes) || (late.every(takes) && !early.every(takes)));
  });
}

const replyOf = (run: Run): string | undefined => run.find((event) => event.what === 'script-reply')?.reply;

function refuses({ run, takeovers }: Branch, key: string): boolean {
  const state = stateAfter(run.filter((event) => event.key === key));
  return takeovers.length === 0 && state !== 'free' && state !== 'own';
}

/**
 * It refuses its caller because of the holder, without a look at the deadline. A check for a missing deadline
 * is no such case, and is visible only if the deadline's key is known.
 */
function refusesAtAnyTime(run: Run, key: string, deadlineKey: string, refusals: readonly string[]): boolean {
  return (
    deadlineKey !== '' &&
    refusals.includes(replyOf(run) ?? '') &&
    ['held', 'own'].includes(stateAfter(run.filter((event) => event.key === key))) &&
    !run.some((event) => event.what === 'absent' && event.key === deadlineKey)
  );
}

type KeyState = 'free' | 'own' | 'held' | 'unknown';

/** What the script's checks of one key have found. */
function stateAfter(checks: readonly Event[]): KeyState {
  const finds = (test: (event: Event) => boolean): boolean => checks.some(test);
  if (finds((one) => one.what === 'absent' || (one.what === 'acquire' && one.got === 'yes'))) return 'free';
  if (finds((one) => one.what === 'compare' && one.same && !one.ofField)) return 'own';
  if (finds((one) => isOneOf(one.what, 'present', 'acquire') || (one.what === 'compare' && one.same)))
    return 'held';
  return finds((one) => one.what === 'compare' && one.ofField === true) ? 'free' : 'unknown';
}

const precedingOnKey = (event: Event, run: readonly Event[]): Event[] =>
  run.slice(0, run.indexOf(event)).filter(({ key }) => key === event.key);

const isHashWrite = (event: Event): boolean => event.what === 'enter' && event.how === 'members';

/** The commands with which a script takes a free hash. */
function claimsIn(run: readonly Event[]): Event[] {
  return run.filter(
    (event) =>
      event.what === 'acquire' || (isHashWrite(event) && stateAfter(precedingOnKey(event, run)) === 'free'),
  );
}

/** The changes that follow the check in its run, and remove or replace a holder. */
function takeoversAfter(check: Event, run: readonly Event[], claims: readonly Event[]): Event[] {
  const later = run.slice(run.indexOf(check) + 1);
  const changes = later.filter((event, at) => {
    if (event.what === 'delete') return true;
    // Other fields of a hash may be removed too, but then nobody enters.
    if (event.what === 'leave')
      return (
        isRemoval(event) &&
        later.slice(at).some((one) => one.key === event.key && isOneOf(one.what, 'enter', 'acquire'))
      );
    // A holder that is admitted below a limit replaces nobody, and nor does a field beside the count.
    const checks = isHashWrite(event) ? run : precedingOnKey(event, run);
    return (
      replacesHolder(event, claims) && !checks.some((one) => one.what === 'limit' && one.key === event.key)
    );
  });
  const having = (state: KeyState): Event[] =>
    changes.filter((event) => stateAfter(precedingOnKey(event, run)) === state);
  const evident = [...having('held'), ...having('unknown').filter(isRemoval)];
  // In `if (GET key or 0) > now then return end`, the deadline is the only check.
  return evident.length > 0 ? evident : having('unknown').filter(({ key }) => key === check.key);
}

const isRemoval = (event: Event): boolean =>
  event.what === 'delete' || (event.what === 'leave' && /rem$|hdel/.test(event.how));

/** An HSET may only add a field, so it has to store the field or the token that a free lock gets. */
function replacesHolder(event: Event, claims: readonly Event[]): boolean {
  if (!isHashWrite(event)) return isOneOf(event.what, 'write', 'swap');
  const own = claims.filter(({ key }) => key === event.key);
  return own.length === 0 || own.some((claim) => operandsOf(event).includes(operandsOf(claim)[0] ?? ''));
}

function operandsOf(event: Event): string[] {
  if (event.what !== 'enter' && event.what !== 'acquire') return [];
  return (event.value.is === 'list' ? event.value.items : [event.value]).map(identity);
}
