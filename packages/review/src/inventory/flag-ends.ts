/** Whether the command that ends a flag follows the work, as a release does. */

import { isLogging } from '../analysis/values/builtins.ts';
import { unknown } from '../analysis/values/value.ts';
import type { Code } from '../syntax/code.ts';
import { verbOfCall } from '../syntax/verbs.ts';
import { namesIn, parts, walk } from '../syntax/walk.ts';
import { RELEASE, words } from '../vocabulary.ts';
import type { Site, Sites, Use } from './sites.ts';

const FINISH = /\b(finish|complete|end|done|stop|clear|cleanup)/;

/** Whether a function either sets or removes it, but never both. */
export function toggles(write: Site, removal: Site): boolean {
  if (write.fn !== removal.fn || runsOnExit(removal)) return false;
  const has = (code: Code | undefined, site: Site): boolean =>
    code !== undefined && (code === site.call || parts(code).some((one) => has(one, site)));
  let found = false;
  walk(write.fn.body, (code) => {
    if (code.is !== 'if' || !has(code.then, write) || has(code.then, removal)) return;
    found ||= has(code.else, removal) || parts(code.then).at(-1)?.is === 'return';
  });
  return found;
}

/** Whether the call is in a `finally`, an `ensure` or a `defer`. */
export function runsOnExit({ fn, line }: Use): boolean {
  let found = false;
  walk(fn.body, (code) => {
    const cleanup = code.is === 'try' ? code.finally : code.is === 'defer' ? code.call : undefined;
    if (cleanup)
      walk(cleanup, (one) => {
        found ||= one.line === line;
      });
  });
  return found;
}

/** Whether a removal follows other work, or is in a function that is called when work has ended. */
export function endsWork(removal: Use, onKey: readonly Site[], sites: Sites): boolean {
  return (
    runsOnExit(removal) ||
    [FINISH, RELEASE].some((one) => one.test(words(removal.fn.name))) ||
    followsWork(removal, onKey, sites)
  );
}

/** Whether its function does other work before it, and after the line `since`. */
export function followsWork({ fn, line }: Use, onKey: readonly Site[], sites: Sites, since = 0): boolean {
  const isWork = (code: Code): boolean =>
    code.is === 'call'
      ? verbOfCall(code, code.name) === undefined &&
        !isLogging(code.name, unknown(namesIn(code.of).join('.'))) &&
        !/key$/i.test(code.name)
      : // Ruby calls a method by its bare name.
        code.is === 'name' || code.is === 'yield';
  const ownLines = onKey
    .flatMap((site) => [site, ...sites.usesOf(site.fn)])
    .flatMap((use) => (use.fn === fn ? use.line : []));
  let follows = false;
  walk(fn.body, (code) => {
    const steps = code.is === 'block' ? code.items : code.is === 'call' ? [code] : [];
    follows ||= steps.some(
      (step) => step.line > since && step.line < line && !ownLines.includes(step.line) && isWork(step),
    );
  });
  return follows;
}
