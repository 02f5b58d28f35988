/** A node that has granted a waiter its lease with another token must not keep that vote after an adoption. */
import { expect, it } from 'vitest';
import type { Holdfast } from '../../src/index.ts';
import { Nodes } from './support/nodes.ts';

it.for([
  ['lock', (holdfast: Holdfast) => holdfast.lock('job'), ['GET'], ['SET']],
  [
    'semaphore',
    (holdfast: Holdfast) => holdfast.semaphore('job', { limit: 1 }),
    ['HGET', '0'],
    ['HSET', '0'],
  ],
] as const)('an adopted %s leaves no stray vote behind', async ([, of, [get, ...field], [set]]) => {
  await using nodes = await Nodes.start(3);
  await using peer = await nodes.open();
  const lease = await of(peer.holdfast).acquire();
  const detached = await lease.detach();
  await peer.drain();
  const [key = ''] = (await nodes.server(2).command('KEYS', '*job')) as string[];
  const vote = () => nodes.server(2).command(get, key, ...field);
  const stray = String(await vote()).replace(`:${lease.fencingToken}`, `:${lease.fencingToken - 1}`);
  await nodes.server(2).command(set, key, ...field, stray);
  const adopted = await peer.holdfast.adopt(detached);
  // The node has not cached the script, and a release would cancel its resend.
  await peer.drain();
  await adopted.release();
  await peer.drain();
  expect(await vote()).toBeNull();
});
