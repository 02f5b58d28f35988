/** The patterns of Lua scripts that may acquire a lock or a permit. */
import type { Timeout } from '../timeout.ts';
import type { Pattern } from './patterns.ts';

export function patternOfScript(source: string): Pattern | undefined {
  if (setsIfAbsent(source)) return 'set-nx';
  if (countsAndAdds(source)) return 'collection';
  if (readsAndWrites(source)) return 'check-then-set';
  return changesCounter(source) ? 'counter' : undefined;
}

const sends = (source: string, verbs: string): boolean =>
  new RegExp(`call\\s*\\(\\s*['"](${verbs})['"]`, 'i').test(source);

const SETNX_CALL = /\w\s*\(\s*['"][hm]?setnx['"]/i;

/** `SET key token NX`, also through a function of the script. */
const setsIfAbsent = (source: string): boolean =>
  SETNX_CALL.test(source) || (/\w\s*\(\s*['"]set['"]/i.test(source) && /['"]nx['"]/i.test(source));

/** `ZCARD key` and `ZADD key now id`, or a count or a sum of what a command lists. */
const countsAndAdds = (source: string): boolean =>
  (sends(source, ADDS) && sends(source, 'zcard|z(lex)?count|z(rev)?rank|scard|[hl]len|smembers')) ||
  (sends(source, `${ADDS}|set|p?setex`) && sends(source, LISTS) && compares(source));

const ADDS = 'zadd|zincrby|sadd|hm?set|hsetex|hincrby(float)?|[lr]push';
const LISTS = 'z(rev)?range\\w*|lrange|hvals|hkeys|hgetall|[hsz]?scan|keys|mget';

/** Whether the script may compare something with a limit. */
export const compares = (source: string): boolean =>
  /[<>]|[=~]=\s*(tonumber|limit|max)/.test(withoutComments(source));

export const withoutComments = (source: string): string => source.replace(/--.*/g, '');

/** `EXISTS key` and `HSET key id 1` */
const readsAndWrites = (source: string): boolean =>
  sends(source, '[hm]?get|h?exists|p?ttl|scan|keys') && sends(source, 'set|p?setex|hm?set');

/** `INCR key` */
const changesCounter = (source: string): boolean => sends(source, 'h?incr(by)?|decr(by)?');

/** `if ttl > 0 then`, `if ARGV[2] ~= '' then`, `if ttl then` */
const OPTIONAL =
  /\bif\b.{0,40}(ARGV\[\d\]|ttl|expir\w*|timeout)\)?\s*(>\s*0|[~=]=\s*(0|nil|''|""|['"]0['"]))|\bif\s+(ARGV\[\d\]|\w+)\s+then\s+redis\.p?call\(.p?expire/i;
const SETS_EXPIRY = /['"](px|ex|h?p?expire(at)?|p?setex|zremrangebyscore)['"]/i;
const MAY_HIDE_EXPIRY = /unpack|['"](zrem|hdel)['"]/i;

export function timeoutOfScript(source: string): Timeout {
  if (SETS_EXPIRY.test(source)) return OPTIONAL.test(source) ? 'unknown' : 'yes';
  // A script may also remove stale holders one by one.
  return MAY_HIDE_EXPIRY.test(source) ? 'unknown' : 'no';
}
