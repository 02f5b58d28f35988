/** Expiries that a client does not send as they are written. Each makes the lock's timeout unknown. */
import type { Unit } from '../../syntax/code.ts';
import type { Command } from '../redis/command.ts';
import { amountOf } from '../values/expiry-amount.ts';
import { originOf } from '../values/expiry-origin.ts';
import { identity, type Value } from '../values/value.ts';
import { familyOf, type SymbolTable } from './symbols.ts';

/** What the user should check about the expiry of this SET or SETNX, if a quirk applies to it. */
export function quirkOf(
  command: Command,
  of: Value | undefined,
  unit: Unit,
  symbols: SymbolTable,
): string | undefined {
  if (command.verb !== 'set' && command.verb !== 'setnx') return undefined;
  if (familyOf(unit) === 'javascript' && mayGiveUpstashString(command, unit))
    return 'Check that the expiry is a number, because Upstash ignores a string. Convert it with Number().';
  if (familyOf(unit) === 'java' && mayGiveSpringMinusOne(command))
    return 'Check that the expiry cannot be -1, which means no expiry in Spring.';
  if (hasZeroTimeout(command) && isFrameworkCache(of, unit, symbols))
    return 'Check the timeout of 0. With it, Django and Laravel keep no key, so the lock is never held.';
  return undefined;
}

/** Of the JavaScript clients, Upstash is the one with options in lower case. */
function mayGiveUpstashString({ rest }: Command, { language }: Unit): boolean {
  const expiries = (options: Value | undefined): Value[] =>
    options?.is === 'object'
      ? options.entries.flatMap(([name, value]) => (/^[ep]x(at)?$/.test(name) ? [value] : expiries(value)))
      : [];
  // TypeScript rejects a setting or a constant whose type is not a number.
  const risky = language === 'javascript' ? ['string', 'setting', 'checked setting', 'constant'] : ['string'];
  return expiries(rest[1]?.value).some((value) => risky.includes(originOf(value) ?? ''));
}

function mayGiveSpringMinusOne({ spelling = '', rest }: Command): boolean {
  const [, expiry, unit] = rest.map(({ value }) => value);
  if (
    expiry === undefined ||
    !(spelling.startsWith('setIfAbsent') || /\bExpiration\./.test(identity(expiry)))
  )
    return false;
  // Spring converts these to seconds first, and Redis rejects -60.
  if (unit !== undefined && /MINUTES|HOURS|DAYS/.test(identity(unit))) return false;
  const mayBeNegative =
    expiry.is === 'unknown' && (amountOf(expiry) === 'optional' || /\(-1\b/.test(expiry.name));
  return mayBeNegative || originOf(expiry) === 'setting';
}

function hasZeroTimeout({ rest }: Command): boolean {
  const timeout = rest.find(({ name }, i) =>
    name === undefined ? i === 1 : /^(timeout|ttl)$/.test(name),
  )?.value;
  return timeout?.is === 'constant' && timeout.value === 0;
}

/** `cache = redis.Redis()`, `cache.client.get_client()` */
const PLAIN_CLIENT = /(Redis(Cluster)?|Valkey|from_url|get_redis\w*|get_client)\(|memcache/i;

/** Whether the receiver is the cache of Django or Laravel. In those of Flask and Yii, 0 does mean no expiry. */
export function isFrameworkCache(of: Value | undefined, unit: Unit, symbols: SymbolTable): boolean {
  const receiver = of ? identity(of) : '';
  return /cache/i.test(receiver) && !PLAIN_CLIENT.test(receiver) && symbols.mayUseFrameworkCache(unit);
}
