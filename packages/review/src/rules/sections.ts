/** The source code that runs while a lock is held. */
import { callStack, type Event } from '../analysis/values/event.ts';
import { groupBy } from '../multimap.ts';
import type { Call, Code, Fn } from '../syntax/code.ts';
import { walk } from '../syntax/walk.ts';
import { RENEW, words } from '../vocabulary.ts';
import { framesOf } from './location.ts';
import type { Attempts } from './lock.ts';
import { CHAINS, isAwaited, type Nesting, nestings } from './unawaited.ts';

/** Statements of one function. */
export interface Section {
  readonly fn: Fn;
  readonly statements: readonly Code[];
  /**
   * What a `return` among the statements does. `releases`: it runs the release, as in a `finally`. `leaves`: it
   * skips this release. `continues`: the function is a callback or a helper, whose caller still holds the lock.
   */
  readonly onReturn: 'releases' | 'leaves' | 'continues';
  /** The lock is held after this line, and until that one. */
  readonly lines: readonly [after: number, until: number];
  /** The call that releases the lock, if it is in this function. */
  readonly release?: Call;
}

export function sectionsOf({ holds, won }: Attempts): Section[] {
  const completed = won.filter(({ failed }) => !failed);
  const ends = completed.flatMap(({ acquire, deletes, releases }) =>
    [...deletes.map(({ event }) => event), ...releases].map((release) => ({ acquire, release })),
  );
  const beforeRelease = groupBy(ends, ({ release }) => framesOf(release).join()).flatMap(
    ([{ acquire, release }]) =>
      (release.isConcurrent ? [] : callStack(release)).flatMap(({ scope, line }) => {
        const from = callStack(acquire).find((frame) => frame.scope === scope)?.line;
        return sectionBefore(line, from, scope.fn, release) ?? [];
      }),
  );
  // What a refused caller also runs, such as a race of the acquire with a timer, is not the work.
  const refused = holds.flatMap(({ got, calls }) => (got === 'no' ? calls : []));
  const lockCode = new Set(
    [...ends.flatMap(({ acquire, release }) => [acquire, release]), ...new Set(refused)].flatMap(functionsOf),
  );
  const work = completed
    .filter(({ deletes, releases }) => deletes.length + releases.length > 0)
    .flatMap(({ calls }) => calls.filter(({ isConcurrent }) => !isConcurrent).map(functionsOf))
    .filter((stack) => !stack.some(({ name }) => RENEW.test(words(name))));
  const called = [...new Set(work.flat()).difference(lockCode)].map(
    (fn): Section => ({ fn, statements: [fn.body], onReturn: 'continues', lines: [0, Infinity] }),
  );
  return [...beforeRelease, ...called];
}

const functionsOf = (event: Event): Fn[] => callStack(event).map(({ scope }) => scope.fn);

const callsOn = (line: number, code: Code): Nesting[] =>
  nestings(code, (one) => (one.is === 'call' || one.is === 'using') && one.line === line);

/** The statements that the release on this line ends. `from` is the acquire's line, if it is in this function. */
function sectionBefore(line: number, from: number | undefined, fn: Fn, release: Event): Section | undefined {
  const nesting = callsOn(line, fn.body).at(-1);
  if (nesting === undefined) return undefined;
  const [code] = nesting;
  const using = nesting.find((one) => one.is === 'using' && one.line === line);
  if (using?.is === 'using')
    return { fn, statements: [using.body], onReturn: 'releases', lines: [0, lastLineOf(using.body)] };
  // A callback releases later, as in `result.finally(release)` and `redlock.using(keys, ttl, work)`.
  const defers = (one: Code): boolean => {
    if (one.is !== 'call' || one.line !== line || one.name === 'catch') return false;
    const hasCallback = one.args.some(({ value }) => value.is === 'function') && release.scope.fn !== fn;
    return hasCallback || one.name === 'using' || (CHAINS.test(one.name) && !isAwaited(one));
  };
  if (nesting.some(defers) || code.is !== 'call') return undefined;
  const common = {
    fn,
    release: code,
    lines: [from === undefined || from === line ? 0 : from, line],
  } as const;
  const guarded = nesting.find((one, i) => one.is === 'try' && one.finally === nesting[i - 1]);
  if (guarded?.is === 'try') return { ...common, statements: [guarded.body], onReturn: 'releases' };
  const statements = nesting.flatMap((one, i) =>
    one.is === 'block' && from !== undefined
      ? one.items
          .slice(0, one.items.indexOf(nesting[i - 1] ?? code))
          .filter((item) => item.line > from && callsOn(from, item).length === 0)
      : [],
  );
  return { ...common, statements, onReturn: 'leaves' };
}

function lastLineOf(code: Code): number {
  let last = code.line;
  walk(code, ({ line }) => {
    last = Math.max(last, line);
  });
  return last;
}
