/** The advice that several rules give, and the scripts that it names. */
import type { Client } from './clients.ts';
import type { Ttl } from './ttl.ts';

export const atomicRelease = (client: Client, ttl: Ttl): string =>
  `compare the token and delete atomically: ${client.run('RELEASE', ttl)}`;
export const atomicAcquire = (client: Client, ttl: Ttl): string =>
  `set value and expiry in one command: ${client.take(ttl)}`;

export const RELEASE =
  "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";
export const EXTEND =
  "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('PEXPIRE', KEYS[1], ARGV[2]) end return 0";
