/**
 * When a broadcast ends, and what happens to late replies. The test supplies the replies; there is no server.
 */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { ConnectionError } from '../../src/index.ts';
import { Broadcast, type BroadcastRequest } from '../../src/store/quorum/broadcast.ts';
import { QuorumNode } from '../../src/store/quorum/node.ts';
import { isClear, type NodeReply } from '../../src/store/quorum/votes.ts';
import { monotonicClock } from '../../src/util/clock.ts';
import { Registry } from '../../src/util/registry.ts';

interface Reply {
  readonly resolve: (value: boolean) => void;
  readonly reject: (error: Error) => void;
}

const DEADLINE_MS = 100;
/** Pending replies are read before the timeout, and a fake `setImmediate` takes a millisecond. */
const PAST_IT_MS = DEADLINE_MS + 1;
/** Longer than any grace period, which is twice the other nodes' latency and at least 5 ms. */
const LONG_MS = 50;

let nodes: QuorumNode[];
let replies: Reply[];
let decision: readonly NodeReply<boolean>[] | undefined;
beforeEach(() => {
  vi.useFakeTimers();
  const store = { isBackedUp: () => false } as never;
  nodes = [0, 1, 2].map((index) => new QuorumNode(index, store, monotonicClock, () => {}));
  replies = [];
  decision = undefined;
});
afterEach(() => void vi.useRealTimers());

/** Decided when a majority has said yes or no majority can. */
function send(more: Partial<BroadcastRequest<boolean>> = {}): void {
  const wait = (node: number) =>
    new Promise<boolean>((resolve, reject) => {
      replies[node] = { resolve, reject };
    });
  const request = { send: wait, decided: isClear, ...more };
  void new Broadcast(nodes, monotonicClock, request, new Registry()).decision.then((answers) => {
    decision = answers;
  });
}

/** Delivers that node's reply. */
async function says(node: number, value: boolean): Promise<void> {
  replies[node]?.resolve(value);
  await pass(0);
}

const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const silent = (...which: number[]) => {
  for (const node of nodes) node.silent = which.includes(node.index);
};

describe('silent nodes', () => {
  it('are not waited for when a majority has answered, even if these differ', async () => {
    send();
    silent(2);
    await says(0, true);
    await says(1, false);
    await pass(LONG_MS);
    expect(decision?.map(({ state }) => state)).toEqual(['replied', 'replied', 'pending']);
  });

  it('are waited for until the deadline with waitsForSilent: their reply decides', async () => {
    send({ waitsForSilent: true, deadlineAt: monotonicClock.now() + DEADLINE_MS });
    silent(2);
    await says(0, true);
    await says(1, false);
    await pass(LONG_MS);
    expect(decision).toBeUndefined();
    await says(2, true);
    expect(decision).toHaveLength(3);
  });

  it('are waited for if a majority needs them, even if they fell silent during the broadcast', async () => {
    send();
    // Another call had no reply from these two; this one may well get its own.
    silent(1, 2);
    await says(0, true);
    await pass(LONG_MS);
    expect(decision).toBeUndefined();
    await says(1, true);
    expect(decision?.map(({ state }) => state)).toEqual(['replied', 'replied', 'pending']);
  });

  it('are not waited for when a majority has answered, decided or not', async () => {
    silent(2);
    send();
    await says(0, true);
    await says(1, false);
    expect(decision).toBeUndefined();
    await pass(LONG_MS);
    expect(decision?.map(({ state }) => state)).toEqual(['replied', 'replied', 'pending']);
  });
});

it('does not wait for a node that it has not asked, even if that node is back', async () => {
  const node = nodes[2] as QuorumNode;
  vi.spyOn(node, 'isDown', 'get').mockReturnValueOnce(true);
  send({ deadlineAt: monotonicClock.now() + 10_000 });
  // The reply to an earlier request, which a blocked event loop has left unread.
  node.replied(3_000);
  await says(0, true);
  await says(1, false);
  await pass(LONG_MS);
  expect(replies).toHaveLength(2);
  expect(decision?.map(({ state }) => state)).toEqual(['replied', 'replied', 'pending']);
});

describe('a slow node', () => {
  it('has until the deadline if there is no majority without it', async () => {
    send({ deadlineAt: monotonicClock.now() + 10_000 });
    await says(0, true);
    await pass(9_000);
    expect(decision).toBeUndefined();
    await pass(1_010);
    expect(decision?.map(({ state }) => state)).toEqual(['replied', 'failed', 'failed']);
  });

  it('may break a tie until it is overdue by its own round-trip time', async () => {
    for (const node of nodes) node.roundTripMs = 600;
    send({ deadlineAt: monotonicClock.now() + 10_000, ttlMs: 5_000 });
    await says(0, true);
    await says(1, false);
    await pass(2_290);
    expect(decision).toBeUndefined();
    await pass(20);
    expect(decision).toBeDefined();
  });

  it('keeps no timer running until the deadline once the outcome is decided', async () => {
    send({ deadlineAt: Infinity });
    await says(0, true);
    await says(1, true);
    await pass(1_010);
    expect(vi.getTimerCount()).toBe(0);
  });
});

describe('the deadline', () => {
  it('fails the nodes that have not answered, and they count as silent', async () => {
    const settled = vi.fn();
    send({ deadlineAt: monotonicClock.now() + DEADLINE_MS, settled });
    await says(0, true);
    await pass(DEADLINE_MS - 1);
    expect(decision).toBeUndefined();
    await pass(2);
    expect(decision?.map(({ state }) => state)).toEqual(['replied', 'failed', 'failed']);
    expect(decision?.[1]).toMatchObject({ error: expect.any(ConnectionError) });
    expect(nodes.map((node) => node.silent)).toEqual([false, true, true]);
    expect(settled).toHaveBeenCalledTimes(3);
  });

  it('still applies after the decision, and marks the remaining nodes as silent', async () => {
    send({ deadlineAt: monotonicClock.now() + DEADLINE_MS });
    await says(0, true);
    await says(1, true);
    expect(decision).toBeDefined();
    await pass(PAST_IT_MS);
    expect(nodes.map((node) => node.silent)).toEqual([false, false, true]);
    expect(decision?.[2]).toEqual({ state: 'pending' });
  });

  it('leaves no timer behind once all have answered', async () => {
    send({ deadlineAt: monotonicClock.now() + DEADLINE_MS });
    for (const node of [0, 1, 2]) await says(node, true);
    expect(vi.getTimerCount()).toBe(0);
  });

  it('passes late replies to the straggler callback', async () => {
    const straggler = vi.fn();
    send({ deadlineAt: monotonicClock.now() + DEADLINE_MS, straggler });
    await says(0, true);
    await pass(PAST_IT_MS);
    await says(1, true);
    await says(2, false);
    expect(straggler.mock.calls).toEqual([
      [1, true],
      [2, false],
    ]);
    // They are slow, not silent.
    expect(nodes.map((node) => node.silent)).toEqual([false, false, false]);
  });
});
