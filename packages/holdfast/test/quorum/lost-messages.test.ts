/**
 * Each node is reachable, or loses requests, replies or both: all 64 combinations of that on three nodes.
 * Messages are either dropped (the connection breaks at the end), or delayed.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Direction, eventually } from '../../../testkit/src/index.ts';
import { QuorumError } from '../../src/index.ts';
import { paceSuiteClock } from '../behaviour/support/paced-clock.ts';
import { nightlyUnless } from '../suites/tiers.ts';
import { freshName, Nodes, type Peer } from './support/nodes.ts';
import { failureOf, took } from './support/outcomes.ts';

/** The longest timeout that a node can have: the reachable ones must reply within it. */
const DEADLINE_MS = 1_000;
const GRACE_MS = 600;
/** No lease expires during a test. */
const TTL_MS = 600_000;

const LOST = { none: undefined, requests: 'up', replies: 'down', both: 'both' } as const;
type Lost = keyof typeof LOST;
const STATES = Object.keys(LOST) as Lost[];
const COMBINATIONS = STATES.flatMap((a) => STATES.flatMap((b) => STATES.map((c) => [a, b, c] as const)));
/** Each kind of loss at a minority and at a majority. */
const isQuick = ([a, b, c]: readonly Lost[]) => a === 'none' && (b === 'none' || b === c);

let nodes: Nodes;
let other: Peer;
beforeAll(async () => {
  nodes = await Nodes.start(3);
  other = await nodes.open();
});
afterAll(async () => {
  await other[Symbol.asyncDispose]();
  await nodes[Symbol.asyncDispose]();
});

describe.each([
  ['permanently', 'drop'],
  ['temporarily', 'hold'],
] as const)('lost %s', (_, how) => {
  paceSuiteClock(() => nodes.servers);
  for (const lost of COMBINATIONS)
    it.concurrent(`at the three nodes: ${lost.join(', ')}`, nightlyUnless(isQuick(lost)), async () => {
      await using one = await nodes.openFar({ commandTimeoutMs: DEADLINE_MS, ttlMs: TTL_MS });
      const name = freshName('lost');
      for (const [i, proxy] of one.proxies.entries()) {
        const direction: Direction | undefined = LOST[lost[i] ?? 'none'];
        if (direction !== undefined) proxy.silence(direction, how);
      }
      const trying = one.holdfast.lock(name).tryAcquire();
      if (lost.filter((what) => what === 'none').length >= 2) {
        const { value: lease, ms } = await took(trying);
        expect(ms).toBeLessThan(DEADLINE_MS + GRACE_MS);
        expect(await other.holdfast.lock(name).tryAcquire()).toBeUndefined();
        expect(await lease?.release()).toBe('released');
      } else {
        const { error, ms } = await failureOf(trying);
        expect(ms).toBeLessThan(DEADLINE_MS + GRACE_MS);
        expectVotes(error, lost);
      }
      for (const proxy of one.proxies) {
        proxy.heal();
        if (how === 'drop') proxy.cut();
      }
      await nodes.nothingLeft(name);
      // Votes that the client resends after reconnecting are released shortly afterwards.
      const next = await eventually(() => other.holdfast.lock(name).tryAcquire());
      expect(await next.release()).toBe('released');
    });
});

/** Expects each node's vote or failure. Nodes that could not change the outcome may still be pending. */
function expectVotes(error: Error, lost: readonly Lost[]): void {
  expect(error).toBeInstanceOf(QuorumError);
  const { votes, majority } = error as QuorumError;
  expect(majority).toBe(2);
  const told = votes.map(({ vote, reason }) => (reason as { code?: string } | undefined)?.code ?? vote);
  const pending = told.filter((one) => one === 'no answer yet').length;
  expect(pending).toBeLessThanOrEqual(votes.length - majority);
  for (const [i, what] of lost.entries())
    expect(told[i]).toMatch(what === 'none' ? /^yes$/ : /^(HOLDFAST_CONNECTION|no answer yet)$/);
}
