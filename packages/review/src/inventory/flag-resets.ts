/**
 * Flags that are ended by writing `false` or 0. Every setting is turned on and off like that, so they need
 * more evidence than a flag that is deleted.
 */

import type { Code } from '../syntax/code.ts';
import { namesIn, walk } from '../syntax/walk.ts';
import { IN_PROGRESS, OFF, words } from '../vocabulary.ts';
import { followsWork, runsOnExit } from './flag-ends.ts';
import { constantOf, isStamp, type Write } from './flag-values.ts';
import { literalOf } from './keys.ts';
import type { Site, Sites, Use } from './sites.ts';

const ON = /^(1|true|yes|on|active|started|locked)$/i;
/** The names of a setting, and of the functions with which somebody switches it. */
const SETTING =
  /\b((en|dis)able|(de)?activate|toggle|switch|turn|stop|pause|resume|allow|auto|settings?|config|pref|feature|option)(d|ed|s|erences?)?\b/;
/** A `running_total` is set back to 0 too. */
const QUANTITY = /\b(total|sum|count|balance|average|avg)\b/;
/** Unlike `stop` and `end`, these do not also switch a setting off. */
const COMPLETES = /\b(finish|complete|done|release)/;

/** The call that chooses a stored value: the write itself, or a caller of its setter. */
interface Choice {
  readonly site: Site;
  readonly value: Code;
  /** Its text, if it is a constant. */
  readonly constant: string | undefined;
}

/**
 * @param writes all writes of the flag
 * @param reads the reads of the flag whose reply is used
 */
export function isSetBack(
  write: Write,
  writes: readonly Write[],
  reads: readonly Site[],
  sites: Sites,
): boolean {
  const turnsOff = ({ constant }: Choice): boolean => constant !== undefined && OFF.test(constant);
  const raises = choicesOf(write, sites).filter((one) => !turnsOff(one));
  const resets = writes.flatMap((one) => choicesOf(one, sites)).filter(turnsOff);
  if (raises.length === 0 || resets.length === 0) return false;
  if (!raises.every(({ constant, value }) => constant !== undefined || isStamp(value))) return false;

  const withCallers = (site: Site): Use[] => [site, ...sites.usesOf(site.fn)];
  const checks = reads.flatMap(withCallers).filter(({ reply }) => reply === 'tested');
  const guarded = raises
    .flatMap(({ site }) => withCallers(site))
    .filter(({ fn, line }) => checks.some((one) => one.fn === fn && one.line <= line));
  const ends = resets.flatMap(({ site }) => withCallers(site));
  const worksUntil = (raise: Use, line: number): boolean =>
    followsWork({ ...raise, line }, sites.onKey(write), sites, raise.line);
  const endsWork = (reset: Use): boolean =>
    runsOnExit(reset) ||
    (COMPLETES.test(words(reset.fn.name)) &&
      guarded.some((raise) => worksUntil(raise, Number.POSITIVE_INFINITY))) ||
    guarded.some((raise) => leadsTo(raise, reset) && worksUntil(raise, reset.line));
  if (guarded.length > 0 && ends.some(endsWork)) return true;

  // The callers of its helpers are often in files that are not parsed. Then the names have to be enough.
  const hasUnknownCallers = raises.every(
    ({ site: { fn } }) => fn.name !== '' && sites.usesOf(fn).length === 0,
  );
  const field = write.verb === 'hset' ? literalOf(write.field) : '';
  const names = words(literalOf(write.key), field, write.keyName, ...reads.map(({ fn }) => fn.name));
  const writers = [...raises, ...resets].flatMap(({ site }) => withCallers(site)).map(({ fn }) => fn.name);
  return (
    (guarded.length > 0 || ends.some(runsOnExit) || hasUnknownCallers) &&
    IN_PROGRESS.test(names) &&
    !QUANTITY.test(names) &&
    !SETTING.test(words(names, ...writers)) &&
    raises.every(
      ({ constant }) => constant === undefined || ON.test(constant) || IN_PROGRESS.test(words(constant)),
    )
  );
}

function choicesOf(write: Write, sites: Sites): Choice[] {
  const position = write.fn.parameters.findIndex(({ name }) => namesIn(write.value).includes(name));
  const passed = sites.callersOf(write.fn).flatMap((site) => {
    const value = site.call.args[position]?.value;
    return value ? { site, value } : [];
  });
  const { value } = write;
  const own = value.is === 'if' && value.else ? [value.then, value.else] : [value];
  return (passed.length > 0 ? passed : own.map((one) => ({ site: write, value: one }))).map((one) => ({
    ...one,
    constant: constantOf(one.value, one.site.resolve),
  }));
}

/** Whether every branch that raises the flag also has the reset, which is not so in a toggle. */
function leadsTo(raise: Use, reset: Use): boolean {
  const has = (branch: Code | undefined, { line }: Use): boolean => {
    let found = false;
    if (branch)
      walk(branch, (code) => {
        found ||= code.line === line;
      });
    return found;
  };
  let isApart = raise.fn !== reset.fn;
  walk(raise.fn.body, (code) => {
    if (code.is === 'if')
      isApart ||= [code.then, code.else].some((one) => has(one, raise) && !has(one, reset));
  });
  return !isApart;
}
