/** Whether the command that ends a flag follows the work, as a release does. */

import { isLogging } from '../analysis/values/builtins.ts';
import { unknown } from '../analysis/values/value.ts';
import type { Code, Fn } from '../syntax/code.ts';
import { verbOfCall } from '../syntax/verbs.ts';
import { namesIn, parts, walk } from '../syntax/walk.ts';
import { RELEASE, words } from '../vocabulary.ts';
import { layoutOf } from './layout.ts';
import type { Site, Sites, Use } from './sites.ts';

const FINISH = /\b(finish|complete|end|done|stop|clear|cleanup)/;

/** By the sites on a key, and by function. */
const workLines = new WeakMap<readonly Site[], Map<Fn, readonly number[]>>();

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
  return layoutOf(fn).cleanupLines.has(line);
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
  const byFunction = workLines.get(onKey) ?? new Map<Fn, readonly number[]>();
  const lines = byFunction.get(fn) ?? workLinesIn(fn, onKey, sites);
  workLines.set(onKey, byFunction.set(fn, lines));
  return lines.some((one) => one > since && one < line);
}

/** The lines that do something other than using the key. */
function workLinesIn(fn: Fn, onKey: readonly Site[], sites: Sites): number[] {
  const callers = [...new Set(onKey.map((site) => site.fn))].flatMap((one) => sites.usesOf(one));
  const ownLines = new Set([...onKey, ...callers].filter((use) => use.fn === fn).map(({ line }) => line));
  const lines: number[] = [];
  walk(fn.body, (code) => {
    const steps = code.is === 'block' ? code.items : code.is === 'call' ? [code] : [];
    for (const step of steps) if (!ownLines.has(step.line) && isWork(step)) lines.push(step.line);
  });
  return lines;
}

function isWork(code: Code): boolean {
  // Ruby calls a method by its bare name.
  if (code.is !== 'call') return code.is === 'name' || code.is === 'yield';
  return (
    verbOfCall(code, code.name) === undefined &&
    !isLogging(code.name, unknown(namesIn(code.of).join('.'))) &&
    !/key$/i.test(code.name)
  );
}
