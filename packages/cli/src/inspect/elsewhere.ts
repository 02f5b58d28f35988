/**
 * Looks under other prefixes for a name that was given without `--prefix`. `invoice:42` is then a key of its
 * own, and calling it free would be misleading while `lock:invoice:42` is held.
 */
import type { AdminSession } from '../connect/session.ts';
import { visible } from '../format/printable.ts';
import { suggest } from '../format/suggest.ts';
import { escapeGlob, type Kind, keyPattern } from '../internal.ts';
import { type InspectedEntry, isIdle, lookUp } from './entry.ts';
import { findAll } from './overview.ts';
import { kindOf } from './scan.ts';

export interface Elsewhere {
  /** Each is named by its whole key. */
  readonly found: readonly InspectedEntry[];
  /** False if the search was cut short or impossible, or an ACL rule hides a match. */
  readonly complete: boolean;
}

const MAX_KEYS = 10_000;
const WITHIN_MS = 2_000;
const MAX_INSPECTED = 10;
/** Most applications have the prefix of the manual's examples, so it is tried even without a search. */
const MANUALS_PREFIX = 'lock:';

interface Search {
  /** Leaves out the other kinds. */
  readonly kind?: Kind;
  readonly withinMs?: number | undefined;
}

/** The keys that end in a colon and a name that matches the glob pattern. */
async function matches(
  session: AdminSession,
  pattern: string,
  { kind, withinMs = WITHIN_MS }: Search = {},
): Promise<{ keys: string[]; complete: boolean }> {
  if (session.prefix !== '' || pattern.startsWith('*')) return { keys: [], complete: true };
  try {
    const bounds = { maxKeys: MAX_KEYS, withinMs };
    const { found, cut, denied, unreachable } = await findAll(
      session,
      `*:${keyPattern(pattern, '')}`,
      bounds,
    );
    const wanted = found.filter((one) => kind === undefined || kindOf(one) === kind);
    const complete = cut === undefined && denied === 0 && unreachable === undefined;
    return { keys: wanted.map(({ name }) => name), complete };
  } catch {
    return { keys: [], complete: false };
  }
}

/** The locks that applications with a prefix know by exactly this name. */
export async function nameElsewhere(
  session: AdminSession,
  name: string,
  search?: Search,
): Promise<Elsewhere> {
  const { keys, complete } = await matches(session, escapeGlob(name), search);
  const isWanted = (one: InspectedEntry) => search?.kind === undefined || one.state.kind === search.kind;
  // Only its kind shows that a guessed key exists, since any other name reads as a free lock.
  const guesses = complete || search?.kind === undefined ? [] : [keyPattern(name, MANUALS_PREFIX)];
  const tried = [...new Set([...guesses, ...keys])].slice(0, MAX_INSPECTED);
  const reads = await Promise.all(tried.map((key) => lookUp(session, key).catch(() => undefined)));
  const all = reads.filter((one) => one !== undefined).filter(isWanted);
  // Nothing on the server tells the prefix of an idle semaphore.
  const found = all.filter(
    ({ state, location }) =>
      location.name === name || (isIdle(state) && state.name === `${firstWord(state.name)}:${name}`),
  );
  return { found, complete: complete && all.length === keys.length };
}

function firstWord(key: string): string {
  return key.slice(0, key.indexOf(':'));
}

/** For example `this name exists under a prefix: for lock:job, run "holdfast show job --prefix lock"`. */
export function nameHint(
  { found, complete }: Elsewhere,
  subcommand: string,
  [name = '', ...operands]: readonly string[],
  flags: readonly string[] = [],
): string | undefined {
  const hints = found.map(({ state: { name: key }, location }) => {
    // A client's `keyPrefix` may not be a valid `--prefix`.
    const isWord = location.clientPrefix === '' && /^[\w./{}-]+$/.test(firstWord(key));
    const command = isWord
      ? suggest(subcommand, [name, ...operands], { flags, prefix: firstWord(key) })
      : suggest(subcommand, [key, ...operands], { flags });
    return `for ${visible(key)}, run ${command}`;
  });
  if (hints.length === 0) return undefined;
  return `this name exists under a prefix: ${hints.join('; ')}${complete ? '' : '; there may be more'}`;
}

/** For a search that found nothing: the name may still be in use. */
export function incompleteHint({ complete }: Elsewhere): string | undefined {
  return complete
    ? undefined
    : 'the search under other prefixes was incomplete; if your application sets a prefix, pass the same --prefix';
}

/** Names the pattern that also lists the matches under other prefixes. */
export async function patternHint(
  session: AdminSession,
  subcommand: string,
  pattern: string | undefined,
): Promise<string | undefined> {
  if (pattern === undefined) return undefined;
  const { keys, complete } = await matches(session, pattern);
  const command = suggest(subcommand, [`*:${keyPattern(pattern, '')}`]);
  const [first] = keys;
  if (first === undefined) return complete ? undefined : `locks with a prefix may also match; run ${command}`;
  return `locks with a prefix also match, such as ${visible(first)}; pass --prefix, or run ${command}`;
}
