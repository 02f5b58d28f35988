/** The reported location of an event, and the names of its enclosing functions. */

import { basename } from 'node:path';
import { callStack, type Event, type Place } from '../analysis/values/event.ts';
import type { Scope } from '../analysis/values/scope.ts';
import type { Fn } from '../syntax/code.ts';
import { verbOf } from '../syntax/verbs.ts';
import { namesIn, walk } from '../syntax/walk.ts';
import { ACQUIRE, LOCK, RELEASE, words } from '../vocabulary.ts';

export interface Location {
  readonly file: string;
  readonly line: number;
  readonly scope: Scope;
  /** The nearest enclosing named function. */
  readonly function: string;
  readonly keyName: string;
  /** It is in a wrapper that is analysed without a caller. */
  readonly inWrapper: boolean;
}

/** A command followed only by filler words, such as `set cache object`. */
const COMMAND_WRAPPER_NAME =
  /^(redis |cache )?(set|setnx|del|delete|remove|expire)( (nx|ex|px|if|not|absent|exists?|with|and|ttl|expir\w+|keys?|value|cache|object|string|data|async|redis))*$/;

/** A function that stands for one command, such as `RedisService.del` or `setCacheObject`. */
function isWrapper(fn: Fn): boolean {
  if (fn.forwards) return !LOCK.test(words(...namesIn(fn.body)));
  const { name, parameters, body, owner } = fn;
  const isCommand = verbOf(name) !== undefined || COMMAND_WRAPPER_NAME.test(words(name));
  return (
    isCommand &&
    parameters.some((one) => /key|^(k|name|args)$/i.test(one.name)) &&
    !LOCK.test(words(...namesIn(body))) &&
    !(/expir|ttl/i.test(name) && (LOCK.test(words(owner?.name)) || isAmongLocks(fn)))
  );
}

const amongLocks = new WeakMap<Fn, boolean>();

/** Its class, or else its file, takes a lock and keeps no other data, so a key that it is given is the lock's. */
export function isAmongLocks(fn: Fn): boolean {
  if (!amongLocks.has(fn)) {
    const others = fn.unit.functions.filter((one) => one.owner === fn.owner && one !== fn && hasKeys(one));
    const isLockCode = ({ name }: Fn): boolean =>
      [LOCK, ACQUIRE, RELEASE].some((one) => one.test(words(name)));
    amongLocks.set(fn, others.length > 0 && others.every(isLockCode));
  }
  return amongLocks.get(fn) === true;
}

function hasKeys({ body }: Fn): boolean {
  let found = false;
  walk(body, (code) => {
    found ||= code.is === 'call' && !/^(expire|ttl|time|)$/.test(verbOf(code.name) ?? '');
  });
  return found;
}

function enclosing(scope: Scope): Scope {
  return scope.fn.name === '' && scope.outer ? enclosing(scope.outer) : scope;
}

const locations = new WeakMap<Event, Location>();

/** The innermost frame outside scripts and wrappers, since unrelated keys share those. */
export function locationOf(event: Event): Location {
  const known = locations.get(event);
  if (known !== undefined) return known;
  let { scope, line, keyName = '' } = event;
  for (;;) {
    const frame = enclosing(scope);
    if (frame.caller === undefined || (scope.unit.language !== 'lua' && !isWrapper(frame.fn))) break;
    [scope, line, keyName] = [frame.caller, frame.callLine, frame.keyName ?? keyName];
  }
  const location = {
    file: scope.unit.path,
    line,
    scope,
    function: enclosing(scope).fn.name,
    keyName,
    inWrapper: isWrapper(enclosing(scope).fn),
  };
  locations.set(event, location);
  return location;
}

/** The client's call, if the event's command went through a forwarder. */
export function forwardedAt({ scope, line }: Event): Pick<Location, 'file' | 'line'> | undefined {
  return enclosing(scope).fn.forwards && { file: scope.unit.path, line };
}

export function locationId(event: Event): string {
  const { file, line } = locationOf(event);
  return `${file}:${line}`;
}

/** A call as a note on the lock names it: `retry() on line 7`. */
export function mentionOf(
  { name, unit, line }: Pick<Place, 'unit' | 'line'> & { readonly name: string },
  acquire: Event,
): string {
  const call = /^[\w$]+[!?]?$/.test(name) ? `${name}()` : 'the code';
  return `${call} on line ${line}${unit.path === locationOf(acquire).file ? '' : ` of ${basename(unit.path)}`}`;
}

/** `file:line` of each frame of the event's call stack. */
export function framesOf(event: Event): string[] {
  return callStack(event)
    .filter(({ scope }) => scope.unit.language !== 'lua' || scope.caller === undefined)
    .map(({ scope, line }) => `${scope.unit.path}:${line}`);
}

/** The call that leads to `target`, in the innermost function that also leads to `sibling`. */
export function inCommonCaller(sibling: Event, target: Event): Pick<Location, 'file' | 'line'> {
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

/** Leaves out what was seen in a helper without its callers, if it was also seen with them. */
export function outermost<Item>(
  items: readonly Item[],
  about: (item: Item) => readonly [entry: Fn, Event],
): Item[] {
  const helpers = new Set(
    items
      .map(about)
      .flatMap(([entry, event]) =>
        callStack(event).flatMap(({ scope }) => (scope.fn === entry ? [] : scope.fn)),
      ),
  );
  return items.filter((item) => !helpers.has(about(item)[0]));
}

/** The names of the functions on the event's call stack, as words. */
export function callersOf(event: Event): string {
  return words(...callStack(event).map(({ scope }) => enclosing(scope).fn.name));
}
