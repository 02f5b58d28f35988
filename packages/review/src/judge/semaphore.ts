/** Counters, lists and sets of permits. */
import type { Event } from '../analysis/event.ts';
import { pattern } from '../analysis/value.ts';
import type { Found, Reviewed } from './judge.ts';
import { type EntryPoint, locationId, locationOf } from './lock.ts';

type Change = Extract<Event, { what: 'enter' } | { what: 'leave' }>;

interface Permits {
  readonly takes: Map<string, Change>;
  limited: boolean;
  /** Arg back after the work, not only when it failed. */
  returned: boolean;
  returnedElsewhere: boolean;
  readonly clocks: Event[];
  cleaned: boolean;
  expires: boolean;
  named: boolean;
}

const NAMES = /acquire|enter|slot|permit|semaphore|limiter|concurren|checkout|take|release|leave|pool/i;

export function semaphores(entryPoints: readonly EntryPoint[]): {
  readonly found: Found[];
  readonly reviewed: Reviewed[];
} {
  const all = new Map<string, Permits>();
  const of = (event: Event): Permits => {
    const name = `${locationOf(event).path} ${pattern(event.key)}`;
    const known = all.get(name);
    if (known !== undefined) return known;
    const made: Permits = {
      takes: new Map(),
      limited: false,
      returned: false,
      returnedElsewhere: false,
      clocks: [],
      cleaned: false,
      expires: false,
      named: false,
    };
    all.set(name, made);
    return made;
  };
  for (const { paths } of entryPoints)
    for (const { events } of paths) {
      const began = new Map<string, Change>();
      let worked = false;
      for (const event of events) {
        if (event.what === 'work') worked = began.size > 0;
        if (event.what === 'limit') of(event).limited = true;
        if (event.what === 'clock') of(event).clocks.push(event);
        if (event.what === 'clean') of(event).cleaned = true;
        if (event.what !== 'enter' && event.what !== 'leave') continue;
        const permits = of(event);
        const before = began.get(event.key);
        permits.named ||= NAMES.test(
          `${event.function} ${event.class?.name} ${event.key.replace(/\{[^{}]*\}/g, '')}`,
        );
        if (before === undefined) {
          began.set(event.key, event);
          permits.takes.set(locationId(event), event);
        } else if (before.what !== event.what && worked && !event.failed) permits.returned = true;
      }
    }
  const found: Found[] = [];
  const reviewed: Reviewed[] = [];
  for (const permits of all.values()) {
    const takes = [...permits.takes.values()];
    const enters = takes.filter(({ what }) => what === 'enter');
    const leaves = takes.filter(({ what }) => what === 'leave');
    permits.returnedElsewhere = enters.length > 0 && leaves.length > 0 && permits.named;
    const [first] = enters.length > 0 ? enters : leaves;
    if (first === undefined) continue;
    const isList = first.what === 'enter' && first.how === 'permits';
    if (!(permits.limited || isList) || !(permits.returned || permits.returnedElsewhere)) continue;
    const { path: file, line } = locationOf(first);
    reviewed.push({ file, line, key: first.key, expires: permits.cleaned, kind: 'semaphore' });
    const say = (fault: Found['fault'], event: Event) => {
      const at = locationOf(event);
      found.push({
        file: at.path,
        line: at.line,
        fault,
        sure: permits.returned ? 'certain' : 'likely',
        key: event.key,
        event,
      });
    };
    if (permits.clocks[0] !== undefined) say('client-clock', permits.clocks[0]);
    else if (!permits.cleaned) say('semaphore-leak', first);
  }
  return { found, reviewed };
}
