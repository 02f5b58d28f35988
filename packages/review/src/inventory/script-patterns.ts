/** The patterns of Lua scripts that may acquire a lock or a permit. */
import type { Timeout } from '../analysis/event.ts';
import type { Pattern } from './patterns.ts';

export function patternOfScript(source: string): Pattern | undefined {
  if (setsIfAbsent(source)) return 'set-nx';
  if (countsAndAdds(source)) return 'collection';
  if (readsAndWrites(source)) return 'check-then-set';
  return changesCounter(source) ? 'counter' : undefined;
}

const sends = (source: string, verbs: string): boolean =>
  new RegExp(`call\\s*\\(\\s*['"](${verbs})['"]`, 'i').test(source);

/** `SET key token NX` */
const setsIfAbsent = (source: string): boolean =>
  sends(source, '[hm]?setnx') || (sends(source, 'set') && /['"]nx['"]/i.test(source));

/** `ZCARD key` and `ZADD key now id` */
const countsAndAdds = (source: string): boolean =>
  sends(source, 'zadd|sadd|hset|[lr]push') && sends(source, 'zcard|zcount|zrank|scard|[hl]len|smembers');

/** `EXISTS key` and `HSET key id 1` */
const readsAndWrites = (source: string): boolean =>
  sends(source, '[hm]?get|h?exists|p?ttl|scan|keys') && sends(source, 'set|p?setex|hm?set');

/** `INCR key` */
const changesCounter = (source: string): boolean => sends(source, 'h?incr(by)?|decr(by)?');

export function timeoutOfScript(source: string): Timeout {
  if (/['"](px|ex|p?expire(at)?|p?setex|zremrangebyscore)['"]/i.test(source)) return 'yes';
  return /unpack/.test(source) ? 'unknown' : 'no';
}
