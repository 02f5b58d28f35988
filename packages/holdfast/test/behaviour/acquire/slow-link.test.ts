import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { startServer } from '../../../../testkit/src/index.ts';
import { intercepted } from '../support/intercept.ts';

test('a free lock takes one round trip on a slow link, for a new name and for a recent one', async () => {
  await using server = await startServer();
  await using instance = intercepted(server.port);
  const { holdfast, wire } = instance;
  async function commandsToAcquire(name: string): Promise<string[]> {
    wire.sent.length = 0;
    await using _lease = await holdfast.lock(name, { ttlMs: 600_000 }).acquire();
    return wire.sent.filter(({ keys }) => keys?.includes(name)).map((command) => command.name);
  }

  // Loads the scripts.
  await commandsToAcquire('a');
  wire.forward = (command) => sleep(60).then(() => wire.deliver(command));
  for (const name of ['a', 'b', 'b']) expect(await commandsToAcquire(name)).toEqual(['EVALSHA']);
});
