/** The order of one process's calls on a server that has no scripts loaded. */
import { expect, test } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import type { Holdfast } from '../../../src/index.ts';
import { controlled, serversForFile } from '../support/controlled.ts';
import { freshName } from '../support/server.ts';

const server = serversForFile();
const CALLS = [0, 1, 2, 3, 4, 5];

const KINDS = {
  lock: (holdfast: Holdfast, name: string) => holdfast.lock(name),
  semaphore: (holdfast: Holdfast, name: string) => holdfast.semaphore(name, { limit: 1 }),
  'read-write lock': (holdfast: Holdfast, name: string) => holdfast.readWrite(name).write,
};

async function queueLength(holdfast: Holdfast, kind: string, name: string): Promise<number> {
  if (kind === 'lock') return (await holdfast.inspect(name)).queueLength;
  const shared = kind === 'semaphore' ? holdfast.semaphore(name) : holdfast.readWrite(name);
  return (await shared.inspect()).queueLength;
}

test.each(Object.entries(KINDS))('callers get a %s in the order of their calls', async (kind, of) => {
  const [{ holdfast, wire }, { holdfast: other }] = [await controlled(server()), await controlled(server())];
  for (const round of ['new instance', 'after a failover']) {
    const name = freshName();
    const lease = await of(other, name).acquire();
    await server().command('SCRIPT', 'FLUSH');
    if (round === 'after a failover') wire.reconnected();
    const order: number[] = [];
    const call = (number: number) => of(holdfast, name).use(() => order.push(number));
    // The first call is sent alone, the next ones in a batch, and the last one alone again.
    const calls = CALLS.slice(0, -1).map(call);
    await new Promise(process.nextTick);
    calls.push(...CALLS.slice(-1).map(call));
    await eventually(async () => (await queueLength(other, kind, name)) === CALLS.length);
    await lease.release();
    await Promise.all(calls);
    expect(order, round).toEqual(CALLS);
  }
});
