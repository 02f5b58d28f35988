/** Many stores have `get`, `set` and `delete`. This tells from a call whether its store is Redis. */
import type { Call, Unit } from '../syntax/code.ts';
import { namesIn, walk } from '../syntax/walk.ts';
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
  if (!hasCommonName(command, call, scope)) return 'redis';
  const types = typesOf(call, scope, symbols);
  if (types.length > 0 && types.every((type) => COLLECTION.test(type.replace(/^\*/, '')))) return 'other';
  const receiver = [
    words(...namesIn(call.of)),
    words(of?.is === 'made' ? of.name : of?.is === 'unknown' ? of.name : ''),
    ...types.map((type) => words(type)),
  ];
  const says = (pattern: RegExp): boolean => receiver.some((one) => pattern.test(one));
  if (says(REDIS_NAME) || clientsIn(scope.unit).has(receiverOf(call))) return 'redis';
  if (says(PRODUCT)) return 'other';
  if (of !== undefined && isDocument(of)) return 'other';
  if (says(CLIENT)) return 'redis';
  if (isDocument(command.key) || command.key.is === 'object') return 'other';
  if (isDefinedAsClient(call, scope, symbols)) return 'redis';
  const looksLikeDocument =
    !symbols.usesRedis(scope.unit) &&
    [of, command.key].some((one) => one && DOCUMENT_NAME.test(identity(one)));
  // These signs are weak, so a client of the same name in any file outweighs them.
  if (looksLikeDocument || isGoMapDelete(call, scope, symbols))
    return symbols.unitsLike(scope.unit).some((unit) => clientsIn(unit).has(receiverOf(call)))
      ? 'redis'
      : 'other';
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
function isGoMapDelete({ name, args, of }: Call, { unit }: Scope, symbols: SymbolTable): boolean {
  if (unit.language !== 'go' || name !== 'Delete' || args.length !== 1) return false;
  return (
    !/stor(e|age)|backend|driver|\bdb\b/.test(words(...namesIn(of))) &&
    !symbols.functions(name, unit).some((fn) => fn.parameters.length === 1 && symbols.usesRedis(fn.unit))
  );
}
