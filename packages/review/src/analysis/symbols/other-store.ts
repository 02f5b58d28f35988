/**
 * Many stores have `get`, `set` and `delete`. This tells from a call whether its store is Redis.
 *
 * A store counts as Redis only if something points to it: the name, type or definition of the receiver, a
 * command that only Redis has, or a mention in the file. Otherwise a `get` and a `set` are at most a possible
 * lock. They still count as commands, so that a `delete` can release a lock that was taken elsewhere.
 *
 * A file may use Redis beside Firestore, Memcached or a `sync.Map`. A call whose key or receiver suggests
 * such a store is no command at all.
 */
import type { Call, Unit } from '../../syntax/code.ts';
import { namesIn, walk } from '../../syntax/walk.ts';
import { words } from '../../vocabulary.ts';
import { type Command, setOptions } from '../redis/command.ts';
import { COLLECTION } from '../values/collection.ts';
import { callStack } from '../values/event.ts';
import type { Scope } from '../values/scope.ts';
import { identity, type Value } from '../values/value.ts';
import { declaredType, parameterNamed } from './callee.ts';
import { isFrameworkCache } from './client-quirks.ts';
import type { SymbolTable } from './symbols.ts';

/** `unconfirmed`: nothing points to Redis, or the stored value speaks against it. */
export type Store = 'redis' | 'unconfirmed' | 'other';

/** These match the output of `words`. */
const REDIS_NAME = /redis|valkey|key ?db|jedis|lettuce|upstash|\brdb\b/;
const CLIENT = /client|conn|cache|\b(r|rc|rds|kv|pipe(line)?|multi)\b/;
const PRODUCT =
  /fire(store|base)|memcache|\betcd|consul\b|zookeeper|dynamo|mongo|couch(base|db)|hazelcast|prisma|\b(sync map|(local|session|async) storage|memory cache|kv namespace|open kv)\b|^(fs( promises)?|os|files?)$/;
/** `db.collection('locks').doc(id)` */
const DOCUMENT = /\b(doc|document|collection|ref|child)\(|\.(Doc|Collection)\(/;
/** `lockRef`, `/locks/a`. A Redis client or key may look the same. */
const DOCUMENT_NAME = /(\b|_)(ref|doc(ument)?)\}$|[a-z](Ref|Doc(ument)?)\}$|^(\/|https?:)/;

export function storeOf(
  command: Command,
  call: Call,
  of: Value | undefined,
  scope: Scope,
  symbols: SymbolTable,
): Store {
  if (!hasCommonName(command, call, scope) || clientsIn(scope.unit).has(receiverOf(call))) return 'redis';
  const type = typeOf(call, scope);
  if (type !== undefined && isCollection(type)) return 'other';
  const receiver = [
    words(...namesIn(call.of)),
    words(of?.is === 'made' ? of.name : of?.is === 'unknown' ? of.name : ''),
    words(type),
  ];
  const says = (pattern: RegExp): boolean => receiver.some((one) => pattern.test(one));
  const namesakes = type === undefined ? namesakeTypes(call, scope, symbols) : [];
  if (says(REDIS_NAME) || REDIS_NAME.test(words(...namesakes))) return 'redis';
  if (says(PRODUCT) || isDocument(of)) return 'other';
  const isMapDelete = isGoMapDelete(call, scope, symbols);
  const isDefined = isDefinedAsClient(call, of, scope, symbols);
  const presumed = isDefined ? 'redis' : storeByFile(of, scope.unit, symbols);
  if (says(CLIENT) && !isMapDelete) return presumed;
  if (isDocument(command.key) || command.key.is === 'object') return 'other';
  if (isDefined) return 'redis';
  const looksLikeDocument =
    !symbols.usesRedis(scope.unit) &&
    [of, command.key].some((one) => one && DOCUMENT_NAME.test(identity(one)));
  // These signs are weak, so a client of the same name in any file outweighs them.
  if (looksLikeDocument || isMapDelete)
    return symbols.unitsLike(scope.unit).some((unit) => clientsIn(unit).has(receiverOf(call)))
      ? 'redis'
      : 'other';
  // Redis stores strings, but a wrapper may serialise the object. Only a literal is surely not serialised yet.
  const isObject = call.args[1]?.value.is === 'object';
  return isObject && !/store|storage/i.test(receiver.join()) ? 'unconfirmed' : presumed;
}

/** The cache of Django or Laravel may well be Redis. */
const storeByFile = (of: Value | undefined, unit: Unit, symbols: SymbolTable): Store =>
  symbols.namesRedis(unit) || isFrameworkCache(of, unit, symbols) ? 'redis' : 'unconfirmed';

/** `setnx`, `zadd` and a SET with NX need no further sign. */
function hasCommonName({ verb, rest }: Command, { name }: Call, { unit }: Scope): boolean {
  return (
    /^(get|set|put|add|has|exists|del(ete)?|unlink|(in|de)cr(ement)?)(async)?$/i.test(name) &&
    !(verb === 'set' && setOptions(rest.slice(1), unit.language).ifAbsent)
  );
}

/** The declared type of the receiver. In most languages, a bare name is never a field. */
function typeOf({ of }: Call, scope: Scope): string | undefined {
  if (of?.is === 'member' && of.of.is === 'self') return declaredType(of.name, scope);
  if (of?.is !== 'name') return undefined;
  return /^(java|kotlin|csharp)$/.test(scope.unit.language)
    ? declaredType(of.name, scope)
    : parameterNamed(of.name, scope)?.type;
}

/** The types of all fields that are named like the receiver, which may be none of them. */
const namesakeTypes = ({ of }: Call, { unit }: Scope, symbols: SymbolTable): readonly string[] =>
  of?.is === 'member' ? symbols.fieldTypes(of.name, unit) : [];

const isCollection = (type: string): boolean => COLLECTION.test(type.replace(/^\*/, ''));

const isDocument = (value: Value | undefined): boolean =>
  value?.is === 'unknown' && DOCUMENT.test(value.name);

const receiverOf = ({ of }: Call): string => namesIn(of).join('.');
const clients = new WeakMap<Unit, ReadonlySet<string>>();

/** The receivers to which the file sends a command that only Redis has. */
function clientsIn(unit: Unit): ReadonlySet<string> {
  const known = clients.get(unit);
  if (known !== undefined) return known;
  const found = new Set<string>();
  for (const body of [unit.top, ...unit.functions.map((fn) => fn.body)])
    walk(body, (code) => {
      if (code.is === 'call' && isRedisOnly(code)) found.add(receiverOf(code));
    });
  clients.set(unit, found);
  return found;
}

const isRedisOnly = (call: Call): boolean =>
  call.of !== undefined &&
  (/^(set_?nx|eval|(p?setex|p?expire|getset|[zs]add|h[gs]et)$)/i.test(call.name) ||
    (/^set/i.test(call.name) && namesIn(call).some((name) => /^(nx|ex|px)$/i.test(name))));

/** `export const db = new Redis()` in any file, unless this one has a `db` of its own; or a caller's client. */
function isDefinedAsClient(
  { of }: Call,
  value: Value | undefined,
  scope: Scope,
  symbols: SymbolTable,
): boolean {
  const isFromCaller = value?.is === 'unknown' && /\bcreateClient\(/.test(value.name);
  if (isFromCaller && callStack({ scope, line: 0 }).some((frame) => symbols.namesRedis(frame.scope.unit)))
    return true;
  const isImported =
    of?.is === 'name' ? !parameterNamed(of.name, scope) : of?.is === 'member' && of.of.is === 'name';
  if (!isImported || of === undefined || !('name' in of)) return false;
  const all = symbols.constants(of.name, scope.unit);
  const own = all.filter(({ unit }) => unit === scope.unit);
  return (own.length > 0 ? own : all).some(
    ({ code, unit }) =>
      REDIS_NAME.test(words(...namesIn(code))) ||
      (code.is === 'call' && code.name === 'createClient' && symbols.namesRedis(unit)),
  );
}

/** Go's clients call it `Del`. Their wrappers take a context, are named like a store, or are in the project. */
function isGoMapDelete(call: Call, scope: Scope, symbols: SymbolTable): boolean {
  const { name, args, of } = call;
  const { unit } = scope;
  if (unit.language !== 'go' || name !== 'Delete' || args.length !== 1) return false;
  const types = namesakeTypes(call, scope, symbols);
  if (types.length > 0 && types.every(isCollection)) return true;
  if (CLIENT.test(words(...namesIn(of), typeOf(call, scope)))) return false;
  return (
    !/stor(e|age)|backend|driver|\bdb\b/.test(words(...namesIn(of))) &&
    !symbols.functions(name, unit).some((fn) => fn.parameters.length === 1 && symbols.usesRedis(fn.unit))
  );
}
