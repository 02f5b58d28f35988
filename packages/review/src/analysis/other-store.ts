/** Many stores have `get`, `set` and `delete`. This tells from a call whether its store is Redis. */
import type { Call } from '../syntax/code.ts';
import { namesIn } from '../syntax/walk.ts';
import { words } from '../vocabulary.ts';
import { declaredType } from './callee.ts';
import { COLLECTION, type Command, setOptions } from './command.ts';
import type { Scope } from './scope.ts';
import type { SymbolTable } from './symbols.ts';
import { identity, type Value } from './value.ts';

/** `unconfirmed`: nothing speaks for or against Redis. */
export type Store = 'redis' | 'unconfirmed' | 'other';

/** These match the output of `words`. */
const REDIS_NAME = /redis|valkey|key ?db|jedis|lettuce|upstash|\brdb\b/;
const CLIENT = /client|conn|cache|\b(r|rc|rds|kv|pipe(line)?|multi)\b/;
const PRODUCT =
  /fire(store|base)|memcache|\betcd|consul\b|zookeeper|dynamo|mongo|couch(base|db)|hazelcast|prisma|\b(sync map|(local|session|async) storage|memory cache|kv namespace|open kv)\b|^(fs( promises)?|os|files?)$/;
/** `db.collection('locks').doc(id)`, `lockRef` */
const DOCUMENT =
  /\b(doc|document|collection|ref|child)\(|(\b|_)(ref|doc(ument)?)\}$|[a-z](Ref|Doc(ument)?)\}$/;
const GO_DOCUMENT = /\.(Doc|Collection)\(/;

export function storeOf(
  command: Command,
  call: Call,
  of: Value | undefined,
  scope: Scope,
  symbols: SymbolTable,
): Store {
  if (!hasCommonName(command, call, scope)) return 'redis';
  const types = typesOf(call, scope, symbols);
  if (types.length > 0 && types.every((type) => COLLECTION.test(type.replace(/^\*/, '')))) return 'other';
  const receiver = [
    words(...namesIn(call.of)),
    words(of?.is === 'made' ? of.name : of?.is === 'unknown' ? of.name : ''),
    ...types.map((type) => words(type)),
  ];
  const says = (pattern: RegExp): boolean => receiver.some((one) => pattern.test(one));
  if (says(REDIS_NAME)) return 'redis';
  if (says(PRODUCT)) return 'other';
  if (of !== undefined && isDocument(of)) return 'other';
  if (says(CLIENT)) return 'redis';
  if (hasOtherKey(command) || isGoMapDelete(call, scope, symbols)) return 'other';
  // Redis stores strings, but a wrapper may serialise the object.
  if (command.rest[0]?.value.is === 'object' && !/store|storage/i.test(receiver.join())) return 'unconfirmed';
  const mayBeWrapper = symbols.functions(call.name, scope.unit).some(({ unit }) => symbols.usesRedis(unit));
  return symbols.usesRedis(scope.unit) || mayBeWrapper ? 'redis' : 'unconfirmed';
}

/** `setnx`, `zadd` and a SET with NX need no further sign. */
function hasCommonName({ verb, rest }: Command, { name }: Call, { unit }: Scope): boolean {
  return (
    /^(get|set|put|add|has|exists|del(ete)?|unlink|(in|de)cr(ement)?)(async)?$/i.test(name) &&
    !(verb === 'set' && setOptions(rest.slice(1), unit.language).ifAbsent)
  );
}

/** The declared type of the receiver, or those of all fields with its name. */
function typesOf({ of }: Call, scope: Scope, symbols: SymbolTable): readonly string[] {
  if (of?.is !== 'name' && of?.is !== 'member') return [];
  if (of.is === 'member' && of.of.is !== 'self') return symbols.fieldTypes(of.name, scope.unit);
  const type = declaredType(of.name, scope);
  return type === undefined ? [] : [type];
}

const isDocument = (value: Value): boolean =>
  value.is === 'unknown' && (DOCUMENT.test(identity(value)) || GO_DOCUMENT.test(value.name));

/** The key is a document, a query or a path. */
function hasOtherKey({ key }: Command): boolean {
  return isDocument(key) || key.is === 'object' || /^(\/|https?:)/.test(identity(key));
}

/** Go's clients call it `Del`. Their wrappers take a context, are named like a store, or are in the project. */
function isGoMapDelete({ name, args, of }: Call, { unit }: Scope, symbols: SymbolTable): boolean {
  if (unit.language !== 'go' || name !== 'Delete' || args.length !== 1) return false;
  return (
    !/stor(e|age)|backend|driver|\bdb\b/.test(words(...namesIn(of))) &&
    !symbols.functions(name, unit).some((fn) => fn.parameters.length === 1 && symbols.usesRedis(fn.unit))
  );
}
