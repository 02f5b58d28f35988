/** The contract in real time, where the memory server takes a turn of the event loop for each step. */
import { describe, expect, test } from 'vitest';
import { Holdfast, MemoryServer } from '../../src/index.ts';
import { contract } from '../suites/contract.ts';
import { memoryBackend } from '../suites/memory-backend.ts';

describe('in real time', { tags: ['nightly'] }, () => contract('in memory', memoryBackend));

test('in memory a waiter that polls while its grant is in flight keeps the lock', async () => {
  // A waiter polls as soon as it has subscribed, a few microtasks after joining the queue.
  for (let microtasks = 0; microtasks < 30; microtasks++) {
    const server = new MemoryServer();
    await using holder = Holdfast.inMemory({ server });
    await using waiter = Holdfast.inMemory({ server });
    const held = await holder.lock('a').acquire();
    const waiting = waiter.lock('a').acquire();
    for (let i = 0; i < microtasks; i++) await null;
    await held.release();
    const lease = await waiting;
    // Lets the grant message arrive.
    await new Promise((resolve) => setImmediate(() => setImmediate(resolve)));
    expect(await holder.lock('a').tryAcquire(), `released after ${microtasks} microtasks`).toBeUndefined();
    expect(await lease.release()).toBe('released');
  }
});
