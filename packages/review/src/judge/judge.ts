/** From what happens to a lock's key on all paths to what is wrong with it. */
import { callStack, type Event } from '../analysis/event.ts';
import { identity, plain, type Value } from '../analysis/value.ts';
import type { Fault, Sure } from './fault.ts';
import type { Access, Hold } from './hold.ts';
import { type EntryPoint, type Lock, locationId, locationOf, lockness, locksOf } from './lock.ts';
import { semaphores } from './semaphore.ts';

export interface Found {
  readonly file: string;
  readonly line: number;
  readonly fault: Fault;
  readonly sure: Sure;
  readonly key: string;
  readonly event: Event;
}

export interface Reviewed {
  readonly file: string;
  readonly line: number;
  readonly key: string;
  readonly library?: string;
  readonly expires: boolean;
  readonly kind: 'lock' | 'semaphore';
}

export interface Judgement {
  readonly found: readonly Found[];
  readonly reviewed: readonly Reviewed[];
}

export function judge(entryPoints: readonly EntryPoint[]): Judgement {
  const found = new Map<string, Found>();
  const reviewed: Reviewed[] = [];
  const add = (all: readonly Found[]) => {
    for (const one of all) {
      const name = `${one.file}:${one.line} ${one.fault}`;
      if (!found.has(name)) found.set(name, one);
    }
  };
  for (const lock of locksOf(entryPoints)) {
    const sure = lockness(lock);
    if (sure < 3) continue;
    const faults = faultsOf(lock, sure >= 5 ? 'certain' : 'likely');
    add(faults);
    const take = lock.holds[0]?.take as Event & { what: 'acquire' };
    const { path: file, line } = locationOf(take);
    reviewed.push({
      file,
      line,
      key: take.key,
      ...(take.library && { library: take.library }),
      expires: !faults.some(({ fault }) => fault === 'no-expiry'),
      kind: 'lock',
    });
  }
  const counted = semaphores(entryPoints);
  add(counted.found);
  reviewed.push(...counted.reviewed);
  return {
    found: [...found.values()].sort((a, b) => (a.file < b.file ? -1 : a.file > b.file ? 1 : a.line - b.line)),
    reviewed,
  };
}

function faultsOf(lock: Lock, sure: Sure): Found[] {
  const { holds, elsewhere } = lock;
  const found: Found[] = [];
  const add = (fault: Fault, event: Event, at = locationOf(event)) => {
    found.push({ file: at.path, line: at.line, fault, sure, key: event.key, event });
  };
  const won = holds.filter(({ got }) => got === 'yes');
  const refused = holds.filter(({ got }) => got === 'no');
  const take = holds[0]?.take as Hold['take'];

  const clocks = [...holds.flatMap((hold) => hold.clocks), ...elsewhere.clocks];
  for (const clock of clocks.slice(0, 1)) add('client-clock', clock);

  const deletes = [...won.flatMap((hold) => hold.deletes), ...elsewhere.deletes].filter(
    ({ clock }) => clock === undefined,
  );
  const endless = won.filter((hold) => !hold.take.expires);
  const second = endless.filter((hold) => hold.expires.some(({ ttl }) => ttl === undefined));
  const apart = second.filter((hold) => hold.expires.some(({ event }) => !together(event, hold.take)));
  const never = endless.length > 0 && second.length === 0 && clocks.length === 0;
  if (never) add('no-expiry', endless[0]?.take as Event);
  else if (apart.length > 0 && clocks.length === 0) add('expiry-in-second-step', apart[0]?.take as Event);

  // A lock that never expires does not change hands behind its holder's back.
  if (!never) {
    for (const { event, guard } of deletes) {
      if (guard === 'none' || guard === 'other') add('blind-delete', event);
      if (guard === 'compared') add('compare-then-delete', event);
    }
    const isShared = won.length > 0 && won.every((hold) => shared(hold.take.value, hold.take.key));
    if (isShared && clocks.length === 0 && deletes.length > 0) add('no-owner', take);
    const renewals = [
      ...won.filter((hold) => hold.take.expires).flatMap((hold) => hold.expires),
      ...elsewhere.expires,
    ];
    for (const { event, guard, afterWork, ttl } of renewals) {
      const own = elsewhere.expires.some((one) => one.event === event) || event.beside || afterWork;
      if (own && guard === 'none' && ttl === undefined) add('blind-renew', event);
    }
  }
  for (const event of [...holds.flatMap((hold) => hold.neverTrue)]) add('ttl-check-never-true', event);

  const alsoWon = new Set(won.flatMap((hold) => hold.deletes.map(({ event }) => locationId(event))));
  for (const hold of refused)
    for (const touch of hold.deletes) {
      if (!takesAway(touch)) continue;
      const at = whereTheyPart(hold.take, touch.event);
      add(
        alsoWon.has(locationId(touch.event)) ? 'releases-others-lock' : 'breaks-others-lock',
        touch.event,
        at,
      );
    }

  const open = holds.find((hold) => hold.got === 'error' && goesOn(hold, won, refused));
  if (open !== undefined) add('fails-open', open.agreed ?? open.take);
  return found;
}

/** Not when only an error on the way brings it there. */
const takesAway = ({ event, guard, ttl, clock }: Access) =>
  !event.failed && (guard === 'none' || guard === 'other') && ttl === undefined && clock === undefined;

/** The command that sets the expiry runs in the same script or transaction. */
const together = (one: Event, other: Event) => one.atomic !== undefined && one.atomic === other.atomic;

/** Every holder of this key writes the same. */
function shared(given: Value, key: string): boolean {
  const value = plain(given);
  if (value.is === 'constant') return true;
  if (value.is === 'reply') return true;
  if (value.is === 'text') return value.parts.every((part) => shared(part, key));
  if (value.is === 'unknown') return key.includes(identity(value));
  return false;
}

/** The release in the function from which both were called. */
function whereTheyPart(take: Event, release: Event): { readonly path: string; readonly line: number } {
  const [one, other] = [callStack(take), callStack(release)];
  let at = 0;
  while (one[at + 1] !== undefined && one[at + 1]?.scope === other[at + 1]?.scope) at++;
  const step = other[at];
  if (step === undefined || step.scope.unit.language === 'lua') return locationOf(release);
  return { path: step.scope.unit.path, line: step.line };
}

/** Without an answer from Redis it does what only a holder may do. */
function goesOn(hold: Hold, won: readonly Hold[], refused: readonly Hold[]): boolean {
  const no = new Set(refused.flatMap((one) => [...one.works]));
  const holders = new Set(
    won
      .filter((one) => !one.failed)
      .flatMap((one) => [...one.works])
      .filter((work) => !no.has(work)),
  );
  if ([...hold.works].some((work) => holders.has(work))) return true;
  return (
    hold.says === true &&
    won.some((one) => !one.failed && one.says === true) &&
    !refused.some((one) => !one.failed && one.says === true)
  );
}
