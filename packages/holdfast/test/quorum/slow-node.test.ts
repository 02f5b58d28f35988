/** A lease that stayed on a bare majority would not survive the loss of one node. */
import { expect, it } from 'vitest';
import { eventually } from '../../../testkit/src/index.ts';
import { freshName, Nodes } from './support/nodes.ts';

it.each(['lock', 'semaphore'])(
  'a %s reaches a node that needs a second request after the grant',
  async (kind) => {
    await using nodes = await Nodes.start(3);
    await using peer = await nodes.openFar({ ttlMs: 60_000, renew: false });
    const name = freshName();
    const target = kind === 'lock' ? peer.holdfast.lock(name) : peer.holdfast.semaphore(name, { limit: 1 });
    const read = () => (kind === 'lock' ? nodes.values(name) : nodes.each('HGET', name, '0'));
    await nodes.server(2).command('SCRIPT', 'FLUSH');
    peer.proxies[2]?.silence('down');
    const lease = await target.acquire();
    peer.proxies[2]?.heal();
    await eventually(async () => (await read()).every(Boolean), { what: 'every node has the lease' });
    expect(await lease.release()).toBe('released');
    await eventually(async () => !(await read()).some(Boolean), { what: 'no node has the lease' });
  },
);
