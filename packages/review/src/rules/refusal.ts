/** Code that goes on although the lock was refused. */
import { USE_OF_NULL } from '../analysis/interpreter/stops.ts';
import { callStack, type Event, isUnfollowed, type Unfollowed } from '../analysis/values/event.ts';
import { identity, NULL, plain, truth, type Value } from '../analysis/values/value.ts';
import { groupBy } from '../multimap.ts';
import type { Call, Code } from '../syntax/code.ts';
import { namesIn } from '../syntax/walk.ts';
import { SENDS_MESSAGE, words } from '../vocabulary.ts';
import { type Hold, releases, stepId, workId } from './hold.ts';
import type { Attempts } from './lock.ts';
import { nestings } from './unawaited.ts';

const ASSERTION = /^(assert|check(state|argument|notnull)?$|require|ensure|invariant|istrue|abort|throw)/i;

/** It takes the lock over, or passes the reply to a call that is meant to throw. */
export function handlesRefusal({ got, overwritten, clocks, unfollowed }: Hold): boolean {
  return got === 'no' && (overwritten || clocks.length > 0 || unfollowed.some(isAssertion));
}

function isAssertion({ name, args = [] }: Unfollowed): boolean {
  const first = args[0]?.value;
  return (
    ASSERTION.test(name) &&
    (first?.is === 'reply' || (first?.is === 'constant' && typeof first.value === 'boolean'))
  );
}

/**
 * The code that may keep a refused caller from the work, as `ctx.throw(409)` does. It was not followed, and no
 * holder runs it with the same operands. Takes the holds of one entry point.
 */
export function possibleExits(refused: Hold, holds: readonly Hold[]): Unfollowed[] {
  const won = holds.filter(({ got }) => got === 'yes');
  const isReleased = won.some(releases);
  // If the check is inverted, only a refused caller does the work.
  if (!isReleased && holds.some((hold) => hold.got === 'no' && releases(hold))) return [];
  const usual = new Set(won.flatMap(({ unfollowed }) => unfollowed.map(signature)));
  const work = new Set(won.flatMap(({ criticalSection }) => [...criticalSection]));
  const { events } = refused;
  // An exit after the work comes too late. But work such as an assignment is not visible.
  const end =
    isReleased && work.size > 0 ? events.findLastIndex((event) => work.has(stepId(event))) + 1 : undefined;
  return events
    .slice(0, end)
    .filter(isUnfollowed)
    .filter((one) => one.name !== USE_OF_NULL.name && !usual.has(signature(one)));
}

const signature = (code: Unfollowed): string =>
  `${workId(code)} ${[code.of ?? NULL, ...(code.args ?? []).map(({ value }) => value)].map(withTruth)}`;

/** Unlike `identity`, it tells a grant from a refusal, also inside another value. */
function withTruth(given: Value): string {
  const value = plain(given);
  if (value.is === 'object') return `${value.entries.map(([, one]) => withTruth(one))}`;
  if (value.is === 'list') return `${value.items.map(withTruth)}`;
  if (value.is === 'made' || value.is === 'instance')
    return `${value.args.map((one) => withTruth(one.value))}`;
  return `${identity(value)} ${truth(value)}`;
}

/** It is a part of sending a response or a message, or it computes an argument, so it is meant to return. */
function probablyReturns({ name, call, scope }: Unfollowed): boolean {
  const [nesting = []] = nestings(scope.fn.body, (code) => code === call);
  const sends = (one: Pick<Call, 'name' | 'of'>): boolean =>
    SENDS_MESSAGE.test(words(one.name)) || (one.name === 'Error' && namesIn(one.of)[0] === 'http');
  return (
    sends(call ?? { name }) ||
    nesting.some((one, i) => i > 0 && one.is === 'call' && (one.of !== nesting[i - 1] || sends(one)))
  );
}

/** The first of the possible exits that is not meant to return. */
export const doubtfulExit = (refused: Hold, holds: readonly Hold[]): Unfollowed | undefined =>
  possibleExits(refused, holds).find((one) => !probablyReturns(one));

/** Whether a refused caller gets to the work and to this release only if a call that may throw returns. */
export function mayBeSkipped(release: Event, refused: Hold, holds: readonly Hold[]): boolean {
  const exit = doubtfulExit(refused, holds);
  const work = holds.flatMap(({ got, failed, calls }) => (got === 'yes' && !failed ? calls : []));
  const works = holds.flatMap((hold) => (hold.got === 'no' ? [...hold.works] : []));
  return (
    exit !== undefined && work.every((call) => works.includes(workId(call))) && !runsAfterThrow(release, exit)
  );
}

/** The cleanup is in a `finally` around the call, or was registered before it, as with `defer` and `using`. */
function runsAfterThrow(cleanup: Event, call: Event): boolean {
  return callStack(cleanup).some(({ scope, line }) => {
    const from = callStack(call).find((frame) => frame.scope === scope)?.line;
    if (from === undefined) return false;
    const around = (at: number): Code[] => nestings(scope.fn.body, (code) => code.line === at).flat();
    const [ofCall, ofCleanup] = [around(from), around(line)];
    return (
      line < from ||
      ofCall.some(
        (one) => one.is === 'try' && ofCall.includes(one.body) && ofCleanup.includes(one.finally as Code),
      )
    );
  });
}

/** From some entry point, a refused contender works and releases, and a holder does no other work. */
export function ignoresRefusal(all: readonly Hold[]): boolean {
  const complete = all.filter(
    (hold) => !hold.failed && !hold.truncated && !hold.recurses && !handlesRefusal(hold),
  );
  return groupBy(complete, ({ entry }) => entry).some((holds) => {
    const sections = (got: Hold['got']): string[] =>
      holds.filter((hold) => hold.got === got && releases(hold)).flatMap((hold) => [...hold.criticalSection]);
    const unprotected = new Set(sections('no'));
    return unprotected.size > 0 && sections('yes').every((work) => unprotected.has(work));
  });
}

export const GRANT = /^(true|\{random\})(,null)?$/;

/** For a semaphore: in some entry point, a refused caller does a holder's work, or is always told that it may. */
export function mayAdmitRefused(all: readonly Hold[]): boolean {
  return groupBy(all, ({ entry }) => entry).some((holds) => {
    const won = holds.filter(({ got }) => got === 'yes');
    // Where no holder releases, a refused caller that does so only rolls back its attempt.
    if (won.some(releases)) return ignoresRefusal(holds);
    const refused = holds.filter(({ got }) => got === 'no');
    return refused.length > 0 && refused.every(({ result }) => GRANT.test(result)) && !differ(won, refused);
  });
}

/** On a path that may exist, a refused caller acts like a holder, or returns a truthy value in place of the reply. */
export function mayMistakeRefusal({ guesses, won }: Attempts): boolean {
  const isLike = (guess: Hold, holder: Hold): boolean =>
    guess.entry === holder.entry &&
    (!differ([holder], [guess]) || (holder.result === '{reply}' && guess.returnsTruthy === true));
  return guesses.some(
    (guess) => guess.got === 'no' && !guess.failed && won.some((holder) => isLike(guess, holder)),
  );
}

/** The refusal is an exception, after which the code does all that a holder does. */
export function swallowsRefusal(all: readonly Hold[]): boolean {
  return groupBy(all, ({ entry }) => entry).some((holds) => {
    const won = holds.filter(({ got, failed }) => got === 'yes' && !failed);
    const work = won.flatMap((hold) => [...hold.criticalSection]);
    // A function that leaves the lock to its caller may report the refusal in its result.
    const caught = holds.filter(
      ({ got, catchesOwnError, ends, retries, result }) =>
        got === 'no' &&
        catchesOwnError &&
        ends === 'return' &&
        !retries &&
        won.some((hold) => releases(hold) || hold.result === result),
    );
    return work.length > 0 && work.every((one) => caught.some(({ works }) => works.has(one)));
  });
}

/** Whether the code behaves differently when the acquire fails. */
export function differ(won: readonly Hold[], refused: readonly Hold[]): boolean {
  const behaviours = (holds: readonly Hold[]): Set<string> =>
    new Set(
      holds
        .filter(({ failed }) => !failed)
        .map(
          (hold) =>
            `${hold.ends} ${hold.result} ${hold.returnsTruthy} ${hold.waits} ${hold.deletes.length} ${[...hold.works].join()}`,
        ),
    );
  const [yes, no] = [behaviours(won), behaviours(refused)];
  return yes.size !== no.size || [...yes].some((one) => !no.has(one));
}
