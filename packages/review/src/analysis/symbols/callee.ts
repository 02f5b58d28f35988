/** Call resolution: by the receiver's class, by its declared type, or else by name.  */

import { basename, dirname } from 'node:path';
import type { Call, Class, Code, Fn, Parameter } from '../../syntax/code.ts';
import { RAW, verbOf } from '../../syntax/verbs.ts';
import type { Scope } from '../values/scope.ts';
import type { Value } from '../values/value.ts';
import { inheritsFrom, namesModule } from './ancestors.ts';
import { isGoMutex, lacksArguments } from './namesakes.ts';
import { COMMON_NAME, type SymbolTable } from './symbols.ts';

export interface Callee {
  readonly fn: Fn;
  readonly self?: Value;
}

export function resolveCallee(
  symbols: SymbolTable,
  call: Call,
  of: Value | undefined,
  scope: Scope,
): Callee | undefined {
  const { name } = call;
  const candidates = symbols.functions(name, scope.unit);
  if (call.makes || candidates.length === 0) return undefined;
  if (call.of === undefined || call.of.is === 'self' || (of?.is === 'unknown' && of.name === 'self'))
    return inCurrentScope(symbols, call, candidates, scope);
  if (of?.is === 'instance') {
    const method = methodOf(symbols, of.class, name, scope, call.args.length);
    return method && { fn: method, self: of };
  }
  if (of !== undefined && of.is !== 'unknown' && of.is !== 'object') return undefined;
  if (call.args.length === 0 && isDeclaredAsGoMutex(symbols, call.of, scope)) return undefined;
  // A wrapper that calls the client's method of the same name is not recursive.
  const fn = byReceiver(
    symbols,
    call,
    call.of,
    candidates.filter((one) => !isActive(one, scope)),
    scope,
  );
  if (fn === undefined) return undefined;
  // Outside Go, a function of that name elsewhere may be an inherited overload that supplies the arguments.
  const overloads = fn.unit.language === 'go' ? [fn] : candidates;
  if (overloads.every((one) => lacksArguments(call, one))) return undefined;
  return { fn, ...(of?.is === 'object' && { self: of }) };
}

/** The struct in `other.mu` is not known, so every field of that name has to be a mutex. */
function isDeclaredAsGoMutex(symbols: SymbolTable, receiver: Code, scope: Scope): boolean {
  if (receiver.is === 'name') return isGoMutex(parameterNamed(receiver.name, scope)?.type ?? '');
  if (receiver.is !== 'member') return false;
  const ownType = receiver.of.is === 'self' ? scope.class?.types.get(receiver.name) : undefined;
  const types = ownType === undefined ? symbols.fieldTypes(receiver.name, scope.unit) : [ownType];
  return types.length > 0 && types.every(isGoMutex);
}

/** `f()` or `this.f()`: a method of the current class, or else a free function. */
function inCurrentScope(
  symbols: SymbolTable,
  call: Call,
  candidates: readonly Fn[],
  scope: Scope,
): Callee | undefined {
  const { name } = call;
  // A parameter hides a function of the same name, except in Java and PHP.
  if (
    call.of === undefined &&
    parameterNamed(name, scope) !== undefined &&
    !/^(java|php)$/.test(scope.unit.language)
  )
    return undefined;
  const mayBeMethod = call.of !== undefined || /^(java|kotlin|csharp|ruby)$/.test(scope.unit.language);
  const owner = scope.self?.is === 'instance' ? scope.self.class : scope.class;
  const method = mayBeMethod ? methodOf(symbols, owner, name, scope, call.args.length) : undefined;
  if (method !== undefined) return { fn: method, ...(scope.self && { self: scope.self }) };
  const forwarders = call.spells ? candidates.filter(({ forwards, owner }) => forwards && !owner) : [];
  const fn = symbols.function(name, scope.unit) ?? (candidates.length === 1 ? forwarders[0] : undefined);
  // `this.f()` without a class is a method of an object literal.
  return fn && (call.of === undefined || (fn.unit === scope.unit && !lacksArguments(call, fn)))
    ? { fn }
    : undefined;
}

/**
 * The class's own method, else an inherited one, else that of a subclass. Overloads are told apart by arity.
 */
export function methodOf(
  symbols: SymbolTable,
  owner: Class | undefined,
  name: string,
  scope: Scope,
  arity = 0,
): Fn | undefined {
  if (owner === undefined) return undefined;
  const all = symbols.functions(name, scope.unit);
  const related: ((other: Class, fn: Fn) => boolean)[] = [
    (other) => other === owner,
    ...owner.mixins.map((one) => (other: Class) => namesModule(one, owner, other)),
    (other) => owner.parents.includes(other.name),
    (other, fn) => inheritsFrom(other, owner) && isOnRedis(symbols, fn),
  ];
  for (const isRelated of related) {
    const overloads = all.filter((fn) => fn.owner !== undefined && isRelated(fn.owner, fn));
    const fitting = overloads.filter((fn) => fn.parameters.length === arity);
    if (overloads.length > 0) return fitting.find((fn) => fn !== scope.fn) ?? fitting[0] ?? overloads[0];
  }
  return undefined;
}

const CLIENT_TYPE = /^(redis|jedis|(redis)?client|conn)$/;

/** `receiver.f()`, where only the receiver's name and perhaps its declared type are known. */
function byReceiver(
  symbols: SymbolTable,
  call: Call,
  receiver: Code,
  candidates: readonly Fn[],
  scope: Scope,
): Fn | undefined {
  const name = 'name' in receiver ? receiver.name : '';
  const declared = declaredType(name, scope);
  const types = (declared?.match(/\w+/g) ?? [name]).map(normalised);
  const callable = candidates.filter(
    ({ parameters }) =>
      parameters.length >= call.args.length - (scope.unit.language === 'ruby' ? 1 : 0) ||
      parameters.some(({ rest }) => rest),
  );
  const best = (all: readonly Fn[]): Fn | undefined => {
    const redis = all.filter((fn) => isOnRedis(symbols, fn));
    const near = symbols.nearest(redis.length > 0 ? redis : all, scope.unit);
    return near.find((fn) => fn.parameters.length === call.args.length) ?? near[0];
  };
  const isCommand = verbOf(call.name) !== undefined;
  // `redis.set(…)` is a client call, even in a project that has a redis.js, unless its type is the project's.
  if (isCommand && types.some((type) => CLIENT_TYPE.test(type)))
    return best(
      callable.filter((fn) => isOnRedis(symbols, fn) && isMethodOfType(fn, declared ?? name, scope)),
    );
  const typed = callable.filter(({ owner, unit }) =>
    [owner?.name ?? '', ...(owner?.parents ?? []), basename(unit.path).replace(/\.\w+$/, '')].some(
      (one) => one !== '' && types.includes(normalised(one)),
    ),
  );
  if (typed.length > 0) return best(typed);
  const forwarder = call.spells && best(callable.filter(({ forwards }) => forwards));
  if (forwarder !== undefined && !RAW.test(call.name)) return forwarder;
  if (!mayResolveByName(call, name, scope)) return undefined;
  const near = symbols.nearest(
    callable.filter((fn) => isOnRedis(symbols, fn)),
    scope.unit,
  );
  return near.length === 1 ? near[0] : undefined;
}

const WRAPPER_NAME = /util|service|helper|cache|store|manager/i;
const LIBRARY_NAME = /^(Cache|cache|Redis)$|redlock|redisson/;

/** Whether the method's name alone may identify it, when the receiver matches no class or file. */
function mayResolveByName(call: Call, receiver: string, scope: Scope): boolean {
  const isCommand = verbOf(call.name) !== undefined;
  const declared = declaredType(receiver, scope);
  if (COMMON_NAME.test(call.name) || (isCommand && verbOf(call.name) !== 'setnx')) return false;
  if (isCommand && (scope.unit.language === 'go' || !WRAPPER_NAME.test(receiver))) return false;
  if (LIBRARY_NAME.test(receiver)) return false;
  // Go's interfaces and TypeScript's are structural. Elsewhere an unknown type is a library's.
  return (
    declared === undefined || (!declared.includes('sync.') && /^(go|typescript)$/.test(scope.unit.language))
  );
}

/** Captures `store` and `Client` in `*store.Client`. */
const QUALIFIED_TYPE = /(?:(\w+)\.)?(\w+)\W*$/;

/** Whether a type such as `RedisClient` or `*store.Client` names the method's class, and not a library's. */
function isMethodOfType({ owner, unit }: Fn, type: string, scope: Scope): boolean {
  const [, qualifier, name] = QUALIFIED_TYPE.exec(type) ?? [];
  // Inside a wrapper, its own name stands for the client that it wraps.
  if (owner === undefined || owner.name !== name || scope.class?.name === name) return false;
  return qualifier === undefined || (qualifier !== 'redis' && qualifier === basename(dirname(unit.path)));
}

const STAND_IN = /memory|mock|fake|noop|local/i;

/** Of the implementations of an interface, only the one on Redis matters. */
function isOnRedis(symbols: SymbolTable, { unit, owner }: Fn): boolean {
  return symbols.usesRedis(unit) && !STAND_IN.test(owner?.name ?? basename(unit.path));
}

const normalised = (name: string): string => name.replace(/[^A-Za-z]/g, '').toLowerCase();

/** Whether the function is on the call stack. */
export function isActive(fn: Fn, scope: Scope | undefined): boolean {
  return scope !== undefined && (scope.fn === fn || isActive(fn, scope.caller));
}

export function parameterNamed(name: string, scope: Scope | undefined): Parameter | undefined {
  return (
    scope &&
    (scope.fn.parameters.find((parameter) => parameter.name === name) ?? parameterNamed(name, scope.outer))
  );
}

/** These say no more than a missing annotation does. */
const ANY_TYPE = /^(any|(typing\.)?Any|mixed|unknown|dynamic|interface\{\})\??$/;

export function declaredType(name: string, scope: Scope): string | undefined {
  const type =
    parameterNamed(name, scope)?.type ??
    scope.class?.types.get(name) ??
    scope.class?.parameters.find((parameter) => parameter.name === name)?.type;
  return type !== undefined && ANY_TYPE.test(type) ? undefined : type;
}
