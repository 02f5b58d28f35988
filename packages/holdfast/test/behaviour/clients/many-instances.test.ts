/** Programs that make a Holdfast object for each request, all on one client. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import { Holdfast } from '../../../src/index.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { KINDS, open } from '../support/instance.ts';
import { freshName, queued } from '../support/server.ts';

const OBJECTS = 40;

const server = sharedServer();

async function connections(): Promise<number> {
  return String(await server.command('CLIENT', 'LIST'))
    .trim()
    .split('\n').length;
}

test.each(KINDS)(
  'with %s they share one subscriber connection, which ends with the last of them',
  async (kind) => {
    await using holder = await open(server.port);
    await using one = await open(server.port, { kind });
    const names = Array.from({ length: OBJECTS }, () => freshName());
    const held = await holder.holdfast.all(names).acquire();
    await one.holdfast.lock('warm').use(() => {});
    const before = await connections();
    const objects = names.map((name) => ({ holdfast: new Holdfast(one.client, { prefix: false }), name }));
    const waiting = objects.map(async ({ holdfast, name }) => {
      await using its = holdfast;
      return await its.lock(name).use(() => name);
    });
    for (const name of names) await queued(server, name, 1);
    expect(await connections()).toBe(before + 1);
    // One at a time, so that some instances close while others still wait.
    for (const lease of held.leases) await lease.release();
    expect(await Promise.all(waiting)).toEqual(names);
    await eventually(async () => (await connections()) === before);
  },
);

test.each(KINDS)('with %s one of them closes while the server is silent', async (kind) => {
  await using holder = await open(server.port);
  await using staying = await open(server.port, { kind });
  const leaving = new Holdfast(staying.client, { prefix: false, commandTimeoutMs: 1_000 });
  const name = freshName();
  const channels = async () => ((await server.command('PUBSUB', 'CHANNELS')) as string[]).length;
  const lease = await holder.holdfast.lock(name).acquire();
  const held = await holder.holdfast.lock(freshName()).acquire();
  const left = leaving.lock(name).use(() => {});
  const stayed = staying.holdfast.lock(held.name).use(() => 'served');
  await Promise.all([name, held.name].map((one) => queued(server, one, 1)));
  await lease.release();
  await left;
  await leaving.inspect(name);
  const before = await channels();

  server.stop();
  try {
    expect(await Promise.race([leaving.close(), sleep(3_000, 'still closing')])).toBeUndefined();
  } finally {
    server.cont();
  }
  await eventually(async () => (await channels()) === before - 1);
  await held.release();
  expect(await stayed).toBe('served');
});
