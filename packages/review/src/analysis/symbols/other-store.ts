/**
 * Many stores have `get`, `set` and `delete`. This tells from a call whether its store is Redis.
 *
 * A call is not a Redis command if its key, or the name or type of its receiver, suggests another store,
 * such as Firestore, Memcached or a `sync.Map`. A lock there is at most a possible lock. So is a `get` and a
 * `set` of an object literal, if nothing suggests Redis.
 *
 * A receiver that gets `SET … NX` or a script counts as Redis throughout its file. So does another store's
 * client with a neutral name, such as `mc = Client(…)`.
 */
import type { Call, Unit } from '../../syntax/code.ts';
import { namesIn, walk } from '../../syntax/walk.ts';
import { words } from '../../vocabulary.ts';
import { type Command, setOptions } from '../redis/command.ts';
import { COLLECTION } from '../values/collection.ts';
import type { Scope } from '../values/scope.ts';
import { identity, type Value } from '../values/value.ts';
import { declaredType, parameterNamed } from './callee.ts';
import type { SymbolTable } from './symbols.ts';

/** A store is Redis unless something speaks against it. `unconfirmed`: only the stored value does. */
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
  if (says(REDIS_NAME) || REDIS_NAME.test(words(...namesakeTypes(call, scope, symbols)))) return 'redis';
  if (says(PRODUCT)) return 'other';
  if (of !== undefined && isDocument(of)) return 'other';
  const isMapDelete = isGoMapDelete(call, scope, symbols);
  if (says(CLIENT) && !isMapDelete) return 'redis';
  if (isDocument(command.key) || command.key.is === 'object') return 'other';
  if (isDefinedAsClient(call, scope, symbols)) return 'redis';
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
  return isObject && !/store|storage/i.test(receiver.join()) ? 'unconfirmed' : 'redis';
}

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

const isDocument = (value: Value): boolean => value.is === 'unknown' && DOCUMENT.test(value.name);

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
  (/^(set_?nx|eval|p?setex$)/i.test(call.name) ||
    (/^set/i.test(call.name) && namesIn(call).some((name) => /^nx$/i.test(name))));

/** `export const db = new Redis()`, in any file. */
function isDefinedAsClient({ of }: Call, { unit }: Scope, symbols: SymbolTable): boolean {
  return (
    of?.is === 'name' &&
    symbols
      .constants(of.name, unit)
      .some(
        (one) =>
          REDIS_NAME.test(words(...namesIn(one.code))) ||
          (one.code.is === 'call' && one.code.name === 'createClient' && symbols.usesRedis(one.unit)),
      )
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
