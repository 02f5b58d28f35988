/**
 * Lists the ways in which an application may have arrived at a main key, for the CLI and the dashboard, which
 * see only the key. `lock:invoice:42` is the name `invoice:42` with the prefix `lock`, or the whole text
 * without a prefix, or `42` behind a client with the `keyPrefix` `lock:invoice:`.
 *
 * Each such split is a *location*, and the part before the name is its *namespace*. The split matters because
 * each namespace has its own queue, fence, process info and audit log. These are pure functions; `Locator`
 * asks the server which locations are in use.
 */
import { checkName, checkPrefix } from '../options/values.ts';
import { type KeyRules, lockKeys, readWriteKeys, semaphoreKeys } from '../protocol/keys.ts';
import { type Kind, nameOfKey } from './keyspace.ts';

/**
 * One split of a main key into `clientPrefix`, `prefix` and `name`. Here, `clientPrefix` is only what the
 * application's client adds beyond the `keyPrefix` of our own client.
 */
export interface Location extends KeyRules {
  readonly name: string;
}

/** The characters other than a colon with which a client's `keyPrefix` may plausibly end. */
const SEPARATORS = /[_./}-]/g;
/** Matches a text whose first `{` begins an empty hash tag, or is never closed. */
const BROKEN_HASH_TAG = /^[^{]*\{(?:\}|[^}]*$)/;

/** What all keys of the application's instance start with. */
export function namespaceOf({ clientPrefix, prefix }: KeyRules): string {
  return clientPrefix + prefix;
}

/**
 * The namespaces that `key` may be in, shortest first. The `usual` ones are empty or end in a colon. The
 * others are `rare`, since they need a client whose `keyPrefix` ends in another character.
 */
export function namespacesOf(key: string): { readonly usual: string[]; readonly rare: string[] } {
  const all = Array.from({ length: key.length }, (_, length) => key.slice(0, length));
  const isUsual = (namespace: string) => namespace === '' || namespace.endsWith(':');
  return { usual: all.filter(isUsual), rare: all.filter((one) => !isUsual(one) && one.isWellFormed()) };
}

/**
 * The locations of `key` in one namespace, which differ in where the client's prefix ends and the instance's
 * begins. That matters only for keys with braces, whose helper keys repeat the instance's prefix, so any
 * other key gets at most one location.
 * @param ownKeyPrefix the `keyPrefix` of our own client
 */
export function locationsIn(namespace: string, key: string, ownKeyPrefix: string): Location[] {
  const name = nameOfKey(key, namespace);
  const lastWord = namespace.slice(0, -1).lastIndexOf(':') + 1;
  const insideWord = [...namespace.matchAll(SEPARATORS)].map(({ index }) => index + 1);
  // The instance's prefix is empty, or a single word and a colon. In the namespace `app:my-lock:`, it could
  // be the last word (`my-lock:`), empty, or the end of that word (`lock:`). The rest is the client's prefix.
  const splits = [lastWord, namespace.length, ...insideWord.filter((at) => at > lastWord)];
  const possible = [...new Set(splits)]
    .map((at) => ({ clientPrefix: namespace.slice(0, at), prefix: namespace.slice(at), name }))
    .filter((one) => isValid(one) && one.clientPrefix + lockKeys(name, one).lock === key);
  return (ownKeyPrefix + key).includes('}') ? possible : possible.slice(0, 1);
}

/** Whether an application could have this name and these prefixes. */
function isValid({ clientPrefix, prefix, name }: Location): boolean {
  try {
    checkName(name);
    return (prefix === '' || checkPrefix(prefix) === prefix) && !BROKEN_HASH_TAG.test(clientPrefix);
  } catch {
    return false;
  }
}

/** How many keys `helperKeysAt` returns. */
export const HELPER_KEYS_PER_LOCATION = 4;

/**
 * The keys that show whether a location is in use, as our own client addresses them: first the fence, and
 * then the queues of a lock, a semaphore and a read-write lock. `Locator` relies on that order.
 */
export function helperKeysAt({ clientPrefix, prefix, name }: Location, ownKeyPrefix: string): string[] {
  const rules = { prefix, clientPrefix: ownKeyPrefix + clientPrefix };
  const { fence, queue } = lockKeys(name, rules);
  const keys = [fence, queue, semaphoreKeys(name, rules).waiters, readWriteKeys(name, rules).requests];
  return keys.map((key) => clientPrefix + key);
}

/** The key of a location's queue, as our own client addresses it. */
export function queueKeyAt(location: Location, kind: Kind, ownKeyPrefix: string): string {
  const [, lock = '', semaphore = '', readWrite = ''] = helperKeysAt(location, ownKeyPrefix);
  return { lock, semaphore, 'read-write lock': readWrite }[kind];
}
