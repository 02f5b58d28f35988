/** Code that goes on although the lock was refused. */
import { groupBy } from '../multimap.ts';
import { type Hold, releases } from './hold.ts';

const ASSERTION = /^(assert|check(state|argument|notnull)?$|require|ensure|invariant|istrue|abort|throw)/i;

/** It takes the lock over, or passes the reply to a call that is meant to throw. */
export function handlesRefusal({ got, overwritten, clocks, calls }: Hold): boolean {
  return got === 'no' && (overwritten || clocks.length > 0 || calls.some(isAssertion));
}

function isAssertion({ name, args = [] }: Hold['calls'][number]): boolean {
  const first = args[0]?.value;
  return (
    ASSERTION.test(name) &&
    (first?.is === 'reply' || (first?.is === 'constant' && typeof first.value === 'boolean'))
  );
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
