/**
 * A waiter gets its lease only after the previous release in the same process has settled. A silent node
 * delays that, and the grant must survive the delay.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { eventually } from '../../../testkit/src/index.ts';
import { SHORT_WAIT_MS } from '../suites/backend.ts';
import { freshName, Nodes } from './support/nodes.ts';

const TTL_MS = 60_000;
/** The timeout of one node. */
const DEADLINE_MS = 1_000;
/** Without a reply, a waiter polls after 50 to 150 ms. */
const SEVERAL_POLLS_MS = 500;

it('polling does not forfeit a lease that was won during a pending release', async () => {
  await using nodes = await Nodes.start(3);
  await using near = await nodes.open({ ttlMs: TTL_MS });
  await using far = await nodes.openFar({ ttlMs: TTL_MS, commandTimeoutMs: DEADLINE_MS });
  const name = freshName();
  const lock = far.holdfast.lock(name);
  const first = await near.holdfast.lock(name).acquire();
  await near.drain();
  // Subscribes.
  await expect(lock.acquire({ waitMs: SHORT_WAIT_MS })).rejects.toThrow('not acquired within');
  await far.drain();
  const from = performance.now();
  far.proxies[2]?.silence('both', 'hold');
  // It gives up before its first reply, so its release waits for every node in order to leave every queue.
  const replying = far.proxies.slice(0, 2);
  for (const proxy of replying) proxy.silence('down', 'hold');
  const abort = new AbortController();
  const waiting = lock.acquire({ signal: abort.signal });
  await eventually(async () => String(await nodes.queues(name)) === '1,1,0', { everyMs: 1 });
  abort.abort(new Error('enough'));
  for (const proxy of replying) proxy.heal();
  await expect(waiting).rejects.toThrow('enough');
  await first.release();
  await using lease = await lock.acquire();
  expect(performance.now() - from).toBeGreaterThan(DEADLINE_MS - 5);
  expect((await nodes.values(name)).slice(0, 2)).toEqual([lease.holderId, lease.holderId]);
  expect(await lease.renew()).toBe('renewed');
  // A poll that was in flight when it settled undoes only its own result.
  await sleep(SEVERAL_POLLS_MS);
  expect(await near.holdfast.lock(name).tryAcquire()).toBeUndefined();
  expect(await lease.renew()).toBe('renewed');
  far.proxies[2]?.heal();
});
