/** The rules for locks: from the accesses to a key on all paths to its bugs. */
import { type Acquire, callStack, type Event, type Timeout } from '../analysis/event.ts';
import { identity, plain, type Value } from '../analysis/value.ts';
import { groupBy } from '../multimap.ts';
import { FORCED, RENEW, words } from '../vocabulary.ts';
import type { Fault } from './fault.ts';
import type { Access, Hold } from './hold.ts';
import { locationId, locationOf } from './location.ts';
import type { Lock } from './lock.ts';

export interface Violation {
  readonly fault: Fault;
  readonly file: string;
  readonly line: number;
  readonly key: string;
  /** Inferred from names or from a comparison of paths, so never `certain`. */
  readonly inferred?: boolean;
}

export function violation(fault: Fault, event: Event): Violation {
  const { file, line } = locationOf(event);
  return { fault, file, line, key: event.key };
}

export function checkLock(lock: Lock): {
  readonly timeout: Timeout;
  readonly violations: Violation[];
  readonly latent: Violation[];
} {
  const { acquire, holds, elsewhere, bypasses } = lock;
  const won = holds.filter(({ got }) => got === 'yes');
  // The comparison on a refused path is the one that takes the lock over.
  const [clock] = [...holds.filter(({ got }) => got === 'no'), ...won, elsewhere].flatMap(
    ({ clocks }) => clocks,
  );
  const timeout = clock ? 'yes' : timeoutOf(won);
  const violations: Violation[] = [];
  const nonAtomic = won.find(expiresSeparately);
  if (clock) violations.push(violation('client-clock', clock));
  else if (timeout === 'no') violations.push(violation('no-expiry', acquire));
  if (nonAtomic) violations.push(secondStep(nonAtomic));
  // A lock that never expires cannot change hands while it is held.
  const latent: Violation[] = [];
  (timeout === 'no' ? latent : violations).push(...ownership(lock, won, clock !== undefined));
  violations.push(
    ...holds.flatMap((hold) => hold.neverTrue).map((event) => violation('ttl-check-never-true', event)),
  );
  const own = holds.filter(({ entry }) => entry === locationOf(acquire).scope.fn);
  const offline = [...(returnsSuccess(own) ? bypasses.grants : []), ...bypasses.works].map(
    (event): Violation => ({ ...violation('fails-open', event), key: acquire.key, inferred: true }),
  );
  const contexts = groupBy(holds, ({ entry }) => entry);
  violations.push(
    ...contexts.flatMap((context) => deletesWhenRefused(context, won)),
    ...deletesFirst(own),
    ...[...contexts.flatMap(failsOpen), ...offline].slice(0, 1),
  );
  return { timeout, violations, latent };
}

const expiries = (hold: Hold): Access[] => hold.expires.filter(({ ttl }) => ttl === undefined);

/** If one wrapper sends both commands, the bug is the wrapper's and not that of each caller. */
function secondStep(hold: Hold): Violation {
  const { scope, line } = hold.acquire;
  const sendsBoth = expiries(hold).some(({ event }) =>
    callStack(event).some((frame) => frame.scope === scope),
  );
  return {
    ...violation('expiry-in-second-step', hold.acquire),
    ...(sendsBoth && { file: scope.unit.path, line }),
  };
}

function expiresSeparately(hold: Hold): boolean {
  const [first] = expiries(hold);
  return (
    hold.acquire.timeout === 'no' &&
    first !== undefined &&
    (first.event.atomic === undefined || first.event.atomic !== hold.acquire.atomic)
  );
}

/** `no` if some caller never sets an expiry; `unknown` if it is optional and no caller settles it. */
function timeoutOf(won: readonly Hold[]): Timeout {
  if (won.some((hold) => hold.acquire.timeout === 'no' && expiries(hold).length > 0)) return 'yes';
  const contexts = groupBy(won, ({ entry }) => entry);
  const always = (timeout: Timeout) => (holds: readonly Hold[]) =>
    holds.every(({ acquire }) => acquire.timeout === timeout);
  if (contexts.some((holds) => always('no')(holds) && holds.some(({ truncated }) => !truncated))) return 'no';
  return contexts.some(always('yes')) ? 'yes' : 'unknown';
}

function ownership({ acquire, holds, elsewhere }: Lock, won: readonly Hold[], byClock: boolean): Violation[] {
  const violations: Violation[] = [];
  // A release may ask "is it mine?" by trying to acquire again.
  const checked = holds
    .flatMap((hold) => hold.deletes)
    .filter(({ guard, clock }) => (guard === 'compared' || guard === 'stale') && !clock);
  const deletes = [...won.flatMap((hold) => hold.deletes), ...checked, ...elsewhere.deletes].filter(
    ({ clock, guard, ttl }) => (clock === undefined || guard === 'compared') && ttl === undefined,
  );
  // The best guard counts: a helper that deletes looks blind when it is analysed without its caller.
  for (const site of groupBy(deletes, ({ event }) => locationId(event))) {
    if (site.some(({ guard }) => guard === 'atomic')) continue;
    const found = violation(
      site.some(({ guard }) => guard === 'compared') ? 'compare-then-delete' : 'blind-delete',
      site[0].event,
    );
    // In another file and on no path from the acquire, it may be maintenance code.
    const inferred =
      found.file !== locationOf(acquire).file && site.every((access) => elsewhere.deletes.includes(access));
    violations.push({ ...found, inferred });
  }
  const isShared = groupBy(won, ({ entry }) => entry).some((holds) =>
    holds.every((hold) => isConstantValue(hold.acquire.value, hold.acquire.key)),
  );
  if (isShared && !byClock && deletes.length > 0) violations.push(violation('no-owner', acquire));
  const renewals = won
    .flatMap((hold) => hold.expires.slice(hold.acquire.timeout === 'no' ? 1 : 0))
    .filter(({ event, afterWork }) => event.beside || afterWork)
    .concat(won.flatMap(({ rewrites, acquire }) => rewrites.filter(({ event }) => repeats(event, acquire))));
  const initial = new Set(
    won
      .filter((hold) => hold.acquire.timeout === 'no')
      .flatMap((hold) => hold.expires.slice(0, 1))
      .map(({ event }) => locationId(event)),
  );
  for (const site of groupBy([...renewals, ...elsewhere.expires], ({ event }) => locationId(event)))
    if (
      !initial.has(locationId(site[0].event)) &&
      site.every(({ guard, ttl }) => (guard === 'none' || guard === 'stale') && ttl === undefined)
    )
      violations.push(violation('blind-renew', site[0].event));
  return violations;
}

/** Whether a SET renews the lock. One that stores another value records a result instead. */
function repeats(event: Event, acquire: Acquire): boolean {
  return event.what === 'write' && (event.beside || identity(event.value) === identity(acquire.value));
}

/** Whether every holder of this key writes the same value. */
function isConstantValue(given: Value, key: string): boolean {
  const value = plain(given);
  if (value.is === 'constant') return value.value !== null;
  if (value.is === 'text') return value.parts.every((part) => isConstantValue(part, key));
  return value.is === 'unknown' && key.includes(identity(value));
}

/** Takes the holds of one entry point, and the successful ones of all. */
function deletesWhenRefused(holds: readonly Hold[], won: readonly Hold[]): Violation[] {
  const releases = new Set(won.flatMap((hold) => hold.deletes.map(({ event }) => locationId(event))));
  const refused = holds.filter(({ got }) => got === 'no');
  // If the analysis lost track of the reply, a refused path takes both branches, and one of them does not
  // delete. A path on which a call fails, such as the delete itself, says nothing about that.
  const always = refused.every(
    (hold) =>
      !hold.truncated && (hold.deletes.length > 0 || hold.waits || hold.failed || hold.result === '{error}'),
  );
  const alwaysIfCaught = refused.every((hold) => !hold.catchesOwnError || hold.deletes.length > 0);
  return refused.flatMap((hold) =>
    hold.deletes
      .filter(
        ({ event, guard, ttl, clock }) =>
          (!event.failed || (hold.catchesOwnError && alwaysIfCaught && releases.has(locationId(event)))) &&
          (guard === 'none' || guard === 'other') &&
          ttl === undefined &&
          clock === undefined,
      )
      .flatMap(({ event }): Violation[] => {
        const isRelease = releases.has(locationId(event));
        // Not a takeover by overwriting, a reader that discards a corrupt value, or a script that rolls back
        // the keys it has just set.
        if (
          hold.overwritten ||
          (!isRelease && hold.readsKey && locationOf(event).scope !== locationOf(hold.acquire).scope) ||
          (event.atomic !== undefined && event.atomic === hold.acquire.atomic) ||
          (isRelease && (!always || hold.recurses))
        )
          return [];
        return [
          {
            ...violation(isRelease ? 'releases-others-lock' : 'breaks-others-lock', event),
            ...inCommonCaller(hold.acquire, event),
            inferred: true,
          },
        ];
      }),
  );
}

/**
 * The function makes sure that the key is gone before it acquires it, whoever holds it. A delete that depends on
 * anything but the key's existence may be a deliberate takeover. Takes the holds of one entry point.
 */
function deletesFirst(holds: readonly Hold[]): Violation[] {
  const histories = holds
    .map(({ before }) => before)
    .filter((before) => !before.some(({ what }) => what === 'acquire'));
  const isAlwaysGone = histories.every(
    (before) =>
      before.every(({ what }) => /^(read|present|absent|delete)$/.test(what)) &&
      before.some(({ what }) => what === 'delete' || what === 'absent'),
  );
  const deleted = histories.flat().find(({ what }) => what === 'delete');
  if (!isAlwaysGone || deleted === undefined) return [];
  const { scope, function: name } = locationOf(deleted);
  if (scope.fn !== holds[0]?.entry || FORCED.test(words(name)) || RENEW.test(words(name))) return [];
  return [{ ...violation('breaks-others-lock', deleted), inferred: true }];
}

/** The call that leads to `target`, in the innermost function that also leads to `sibling`. */
function inCommonCaller(sibling: Event, target: Event): Pick<Violation, 'file' | 'line'> {
  const [one, other] = [callStack(sibling), callStack(target)];
  let at = 0;
  while (
    other[at + 1] !== undefined &&
    (one[at + 1]?.scope === other[at + 1]?.scope || other[at + 1]?.scope.fn.name === '')
  )
    at++;
  const frame = other[at];
  const { file, line } =
    frame === undefined || frame.scope.unit.language === 'lua'
      ? locationOf(target)
      : { file: frame.scope.unit.path, line: frame.line };
  return { file, line };
}

/** After an error, the code does what otherwise only a holder does. Takes the holds of one entry point. */
function failsOpen(holds: readonly Hold[]): Violation[] {
  const won = holds.filter(({ got, failed }) => got === 'yes' && !failed);
  const refused = holds.filter(({ got }) => got === 'no');
  const unprotected = new Set(refused.flatMap((hold) => [...hold.works]));
  const protectedWork = new Set(
    won.flatMap((hold) => [...hold.criticalSection]).filter((work) => !unprotected.has(work)),
  );
  // Where paths were cut or merged, work may only seem to be the holder's.
  const isComplete =
    refused.length > 0 &&
    !holds.some(({ shallow }) => shallow) &&
    !refused.some(({ truncated }) => truncated);
  const signals = returnsSuccess(holds);
  const open = holds.find(
    (hold) =>
      hold.got === 'error' &&
      hold.ends === 'return' &&
      !hold.reportsError &&
      !hold.recurses &&
      ((hold.returnsTruthy === true && signals) ||
        (isComplete && [...hold.works].some((work) => protectedWork.has(work)))),
  );
  return open
    ? [
        {
          ...violation('fails-open', open.failOpenEvent ?? open.acquire),
          key: open.acquire.key,
          inferred: true,
        },
      ]
    : [];
}

/** Whether a truthy result of the function means that the lock was acquired. */
function returnsSuccess(holds: readonly Hold[]): boolean {
  const truthy = holds.filter(({ returnsTruthy, failed }) => returnsTruthy === true && !failed);
  return truthy.some(({ got }) => got === 'yes') && !truthy.some(({ got }) => got === 'no');
}
