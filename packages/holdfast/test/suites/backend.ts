/** What the contracts run on. One `Backend` per server; each `open()` stands for another process. */
import { afterAll, beforeAll } from 'vitest';
import { eventually } from '../../../testkit/src/index.ts';
import type { Holdfast, HoldfastOptions } from '../../src/index.ts';
import { PATIENT } from './timeouts.ts';

export interface Backend {
  /** A new instance, with a client of its own where there is one. */
  open(options?: Partial<HoldfastOptions>): Promise<Holdfast>;
  /** Called once, after all instances are closed. */
  end(): Promise<void>;
}

export const NAMES = [
  'plain',
  'with spaces and "quotes" and \'more\'',
  '{tagged}:name',
  'half{open',
  'half}closed',
  '{}empty{tag}',
  '}{',
  'a{b}c{d}',
  'nul\0and\nnewline\ttab',
  'emoji 🔒 and ümlaut',
  'holdfast:{plain}:queue:',
  '%s %d \\ $& `',
  'x'.repeat(8_192),
  '🔒'.repeat(2_048),
];

/**
 * For a wait that is meant to time out. The server's first reply has to arrive within it, or the error is a
 * `ConnectionError` instead of an `AcquireTimeoutError`.
 */
export const SHORT_WAIT_MS = 1_000;
/**
 * Longer than any test: a call that wrongly waits this out fails the test, whatever the speed of the machine.
 */
export const FOREVER_MS = 600_000;
/** For a lease that is meant to expire. A grant that takes longer than its ttl to arrive is declined. */
export const SHORT_TTL_MS = 500;

/**
 * Returns the longest duration that a server can report for something that begins from now on. The margin is
 * for rounding, and for the server's clock, which may be cached or adjusted.
 */
export function stopwatch(): () => number {
  const startedAt = performance.now();
  return () => performance.now() - startedAt + 100;
}

let names = 0;
/** A name that no other test uses. */
export const fresh = (what: string) => `${what}:${process.pid}:${names++}`;

/**
 * An instance writes its label in the background of its first acquire; in a Cluster that may be to another
 * node, and so arrive later.
 */
async function introduced(one: Holdfast, label: string): Promise<void> {
  await using lease = await one.lock(fresh('introduced')).acquire();
  const isKnown = async () => (await one.inspect(lease.name)).holder?.label === label;
  await eventually(isKnown, { what: `${label} is known on the server` });
}

/**
 * Over a quorum, a caller can overtake a waiter that joined within its round-trip time, which has no bound on
 * a busy machine (docs/reference/safety.md). After this round trip, the instance's next caller queues behind
 * all current waiters. The name has to be new, because the fast path for a known one reads no clock.
 */
export function readNodeClocks(one: Holdfast): Promise<void> {
  return one.lock(fresh('clocks')).use(() => {});
}

export interface Opened {
  readonly here: Holdfast;
  readonly there: Holdfast;
}

/** Passes two shared instances to `ready`. Returns a function that opens another one for a single test. */
export function withInstances(
  start: () => Promise<Backend>,
  ready: (opened: Opened) => void,
): (options?: Partial<HoldfastOptions>) => Promise<Holdfast> {
  let backend: Backend;
  // The tests run concurrently, so all instances stay open until the last one has ended.
  const opened: Holdfast[] = [];

  beforeAll(async () => {
    backend = await start();
    const [here, there] = [await backend.open(PATIENT), await backend.open(PATIENT)];
    opened.push(here, there);
    ready({ here, there });
  }, 60_000);
  afterAll(async () => {
    await Promise.all(opened.map((one) => one.close()));
    await backend?.end();
  });

  return async (options) => {
    const one = await backend.open({ ...PATIENT, ...options });
    opened.push(one);
    if (options?.label !== undefined) await introduced(one, options.label);
    return one;
  };
}

/** On Cloudflare Workers, the clock can stand still for a round trip, so two holders can be equally old. */
export function clockTick(): Promise<unknown> {
  const at = performance.now();
  return eventually(() => performance.now() > at);
}
