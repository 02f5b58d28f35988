/**
 * Calls that may take a lock although their command does not show it: storage wrappers, and holders kept in
 * one value.
 */
import { basename } from 'node:path';
import type { Candidate } from '../candidates/candidates.ts';
import { namesIn } from '../syntax/walk.ts';
import { ACQUIRE, LOCK, LOCK_KEY, REDIS, SEMAPHORE, words } from '../vocabulary.ts';
import { literalOf } from './keys.ts';
import { isRemoval, type Site, type Sites } from './sites.ts';

const STORE =
  /\b(db|database|store|storage|cache|kv|backend|adapter|driver|repo|repository|dao|keystore|conn)\b/;
const WRITE = /\b(set|setex|put|add|insert|create|save|store|write|mark|upsert|push|cas|swap|try)\b/;
/** `load.ts` parses every file that calls a method with such a name. */
export const COUNT = /\b(h?incr?(by)?|increment|increase|bump)\b/;
/** Calls that only read, extend, format or report a key. */
const PASSIVE =
  /^(h?get|has|is|h?exists?|read|find|fetch|load|list|scan|keys|count|p?ttl|p?expire|[szh](card|len|score|rank|members|ismember|range\w*|getall)|watch|log|debug|info|warn\w*|error|trace|print\w*|require|format|parse|sprintf|join|equals|includes|contains|starts|emit|on|publish|subscribe|eval\w*|(lock)?extend|renew|refresh|define)\b|\btable\b|\bkey$/;
/** How many wrappers may lie between a call and its INCR. */
const MAX_WRAPPERS = 3;

/** They are only listed: the interpreter does not start from them. */
export function indirectCandidates(sites: Sites, known: readonly Candidate[]): Candidate[] {
  const seen = new Set(known.map(({ call }) => call));
  const counters = new Set<Site>();
  let layer = known.flatMap(({ pattern, call }) => (pattern === 'counter' && sites.of(call)) || []);
  for (let depth = 0; depth < MAX_WRAPPERS; depth++) {
    layer = [...new Set(layer.filter(isWrapper).flatMap(({ fn }) => sites.callersOf(fn)))];
    for (const site of layer) counters.add(site);
  }
  return sites.all.flatMap((site): Candidate[] => {
    if (seen.has(site.call) || site.isLocal || isRemoval(site)) return [];
    const isCounter =
      (counters.has(site) && (site.reply !== 'ignored' || isWrapper(site))) ||
      (COUNT.test(site.verb) && site.limited && (isStore(site) || sites.removalsOf(site).length > 0));
    const pattern = storesHolders(site, sites)
      ? 'holder-list'
      : takesLock(site, sites)
        ? 'wrapped'
        : isCounter
          ? 'counter'
          : undefined;
    if (pattern === undefined) return [];
    const { file, call, key, fn } = site;
    return [{ file, line: call.line, pattern, timeout: 'unknown', key, function: fn.name, call }];
  });
}

/** It passes on its caller's key and the reply, and decides nothing itself. */
export function isWrapper({ keyIsParameter, reply, fn, siblings }: Site): boolean {
  return (
    keyIsParameter &&
    !/^(run|call|execute|get|set|add|)$/.test(fn.name) &&
    (reply === 'returned' || COUNT.test(words(fn.name))) &&
    (COUNT.test(words(fn.name)) || !siblings.some((site) => site.reply === 'tested'))
  );
}

function isStore({ call }: Site): boolean {
  const names = words(...namesIn(call.of), call.name);
  return STORE.test(names) || REDIS.test(names);
}

/** A value that is read, checked and written back, such as a JSON list of a semaphore's holders. */
function storesHolders(site: Site, sites: Sites): boolean {
  const { fn, file, key, keyName, verb } = site;
  const isWrite = (one: Site): boolean => /^(set|p?setex|put|write)$/.test(one.verb);
  if (
    !isWrite(site) ||
    !(isStore(site) || /client|\br\b/i.test(namesIn(site.call.of).join(' ')) || verb.endsWith('setex'))
  )
    return false;
  const same = sites.onKey(site).filter((one) => one.file === file);
  const reads = same.filter((one) => /^(get|read)$/.test(one.verb));
  // A SET beside INCR or DECR only corrects a counter, which has its own entry.
  if (reads.length === 0 || same.some((one) => /^(in|de)cr$/.test(one.verb))) return false;
  const users = [fn, ...sites.callersOf(fn).flatMap((one) => (one.file === file ? one.fn : []))];
  return (
    SEMAPHORE.test(words(key, keyName, fn.owner?.name, basename(file), ...users.map(({ name }) => name))) ||
    users.some(({ name }) => /acquire/.test(words(name))) ||
    (reads.some((one) => one.fn === fn && one.limited) && same.some((one) => one.fn !== fn && isWrite(one)))
  );
}

function takesLock(site: Site, sites: Sites): boolean {
  const { key, field, keyName, verb, reply } = site;
  // Not a sentence, a route or a file.
  const isKey = (text: string): boolean =>
    !/\s|^[./#]|\.(json|ya?ml)$/.test(text.replace(/\{[^{}]*\}/g, '*')) &&
    (LOCK_KEY.test(words(literalOf(text))) || isKeyName(words(text)));
  const isRemoved = sites.removalsOf(site).length > 0;
  if (
    PASSIVE.test(verb) ||
    namesIn(site.call.of).includes('Schema') ||
    !(isKey(key) || isKeyName(keyName) || (isStore(site) && isRemoved && isKey(field)))
  )
    return false;
  if (ACQUIRE.test(verb) || LOCK.test(verb) || COUNT.test(verb))
    return isStore(site) || isRemoved || reply !== 'ignored';
  const evidence = [WRITE.test(verb), isStore(site), isRemoved, reply === 'tested'];
  return evidence.filter(Boolean).length >= 2;
}

const isKeyName = (name: string): boolean => /\b(lock|mutex|semaphore|lease) (key|name|prefix)\b/.test(name);
