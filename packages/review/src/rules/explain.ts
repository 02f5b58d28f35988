/** The explanation, fix and lab scenario for each kind of bug. */
import { CLIENTS, type Client } from './clients.ts';
import type { Fault } from './fault.ts';
import type { Ttl } from './ttl.ts';

export interface Explanation {
  readonly title: string;
  readonly why: string;
  readonly fix: (client: Client, ttl: Ttl, kind: 'lock' | 'semaphore') => string;
  /** The lab scenario that its diagram shows. */
  readonly shown: { readonly step: string; readonly scenario: string };
}

const release = (client: Client, ttl: Ttl) =>
  `compare the token and delete atomically: ${client.run('RELEASE', ttl)}`;
const take = (client: Client, ttl: Ttl) => `set value and expiry in one command: ${client.take(ttl)}`;

export const EXPLAINED: Readonly<Record<Fault, Explanation>> = {
  'no-expiry': {
    title: 'The lock has no expiry',
    why: 'If the holder crashes, the lock is never released and nobody can acquire it again.',
    fix: (client, ttl) =>
      client === CLIENTS.redisPy
        ? `${take(client, ttl)}; with r.lock(name) pass timeout=30`
        : take(client, ttl),
    shown: { step: '1', scenario: 'the holder crashes' },
  },
  'expiry-in-second-step': {
    title: 'The expiry is set by a second command',
    why: 'If the holder crashes between the two commands, the lock never expires.',
    fix: take,
    shown: { step: '2', scenario: 'a crash between SETNX and EXPIRE' },
  },
  'ttl-check-never-true': {
    title: 'The check for a missing expiry is never true',
    why: 'TTL returns -1 for a key without an expiry. This check treats that as a valid TTL, so the repair never runs.',
    fix: (client, ttl) => `${take(client, ttl)}; then there is nothing to repair`,
    shown: { step: '2', scenario: 'repaired if “not ttl”' },
  },
  'blind-delete': {
    title: 'The lock is deleted without an ownership check',
    why: "If the work lasts longer than the expiry, this deletes the next holder's lock.",
    fix: release,
    shown: { step: '11', scenario: 'a blind DEL after the lease has expired' },
  },
  'compare-then-delete': {
    title: 'The compare-and-delete is not atomic',
    why: "The lock can expire and change hands between the GET and the DEL, which then deletes the next holder's lock.",
    fix: release,
    shown: { step: '3', scenario: 'release by GET, compare, DEL' },
  },
  'no-owner': {
    title: 'All holders write the same value',
    why: 'Without a unique token, a release cannot verify that it owns the lock.',
    fix: (client, ttl) => `write a new random token each time: ${client.take(ttl)}`,
    shown: { step: '11', scenario: 'all clients write the same value' },
  },
  'releases-others-lock': {
    title: 'The lock is released even if it was not acquired',
    why: 'A process that failed to acquire the lock deletes it, which admits a second holder.',
    fix: () =>
      'release only after a successful acquire: check the reply before the try, defer or using that releases',
    shown: { step: '11', scenario: 'release after a failed acquire' },
  },
  'fails-open': {
    title: 'The lock fails open on errors',
    why: 'While Redis is unreachable, every process proceeds as if it held the lock.',
    fix: () =>
      'fail if Redis is unavailable, or retry until a deadline; proceed only if Redis granted the lock',
    shown: { step: '11', scenario: 'an error is treated as success' },
  },
  'client-clock': {
    title: "Expiry depends on the client's clock",
    why: 'A machine whose clock is fast takes a lock or permit that is still in use.',
    fix: (client, ttl, kind) =>
      kind === 'semaphore'
        ? "prune, count and add permits in one script, which takes the time from redis.call('TIME')"
        : `use a server-side TTL: ${client.take(ttl)}; in a script, take the time from redis.call('TIME')`,
    shown: { step: '4', scenario: 'a clock 10 ms ahead' },
  },
  'breaks-others-lock': {
    title: 'A contender force-deletes the lock',
    why: 'The holder may still be running, so two processes enter the critical section.',
    fix: (client, ttl) => `wait instead, and let the TTL free a crashed holder's lock: ${client.take(ttl)}`,
    shown: { step: '11', scenario: 'a contender deletes the lock' },
  },
  'blind-renew': {
    title: 'The lock is extended without an ownership check',
    why: "Once the lock is lost, this extends the next holder's lock, and the loss goes unnoticed.",
    fix: (client, ttl) =>
      `compare the token and extend atomically, and abort the work on a mismatch: ${client.run('EXTEND', ttl)}`,
    shown: { step: '11', scenario: 'a renewal without an ownership check' },
  },
  'semaphore-leak': {
    title: 'A crashed process leaks its permit',
    why: 'Permits do not expire individually, so every crash reduces the capacity.',
    fix: () =>
      'keep permits in a sorted set scored by expiry (server time), and prune expired ones in the acquire script',
    shown: { step: '11', scenario: 'a counter as a semaphore: a holder crashes' },
  },
};

export const RELEASE =
  "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";
export const EXTEND =
  "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('PEXPIRE', KEYS[1], ARGV[2]) end return 0";
