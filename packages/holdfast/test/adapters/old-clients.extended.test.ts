import { createRequire } from 'node:module';
import { beforeAll, expect, test } from 'vitest';
import { eventually, installPackages, startServer } from '../../../testkit/src/index.ts';
import { recogniseClient } from '../../src/clients/index.ts';
import { instanceOf } from '../behaviour/support/instance.ts';
import { breakable, impatient } from '../behaviour/support/outage.ts';
import { queued } from '../behaviour/support/server.ts';
import { PATIENT } from '../suites/timeouts.ts';
import { expectNoLeakAfterEarlyClose } from './early-close.ts';

const VERSIONS = ['redis@2.8.0', 'redis@4.0.0', 'redis@4.0.6', 'redis@4.1.1', 'redis@4.5.1', 'ioredis@3.2.2'];
/** It has no `socketEpoch`. */
const FIRST_OF_5 = 'redis@5.0.0';
const alias = (version: string) => version.replace('@', '-');

let load: NodeJS.Require;
beforeAll(async () => {
  const directory = await installPackages(
    Object.fromEntries([...VERSIONS, FIRST_OF_5].map((one) => [alias(one), `npm:${one}`])),
  );
  load = createRequire(`${directory}/`);
}, 300_000);

async function connect(version: string, port: number) {
  const Library = load(alias(version));
  const url = `redis://127.0.0.1:${port}`;
  const client = version.startsWith('io') ? new Library(url) : Library.createClient({ url });
  client.on('error', () => {});
  if (/^redis@[45]/.test(version)) await client.connect();
  return { client, end: () => (client.disconnect ? client.disconnect() : client.end(true)) };
}

const open = async (version: string, port: number) =>
  instanceOf(await connect(version, port), { waitMs: 45_000, commandTimeoutMs: 30_000 });

test.each(VERSIONS)('%s serves waiters in order, resubscribes, and leaves no connection', async (version) => {
  await using server = await startServer();
  const connections = async () =>
    String(await server.command('CLIENT', 'LIST'))
      .trim()
      .split('\n').length;
  const before = await connections();
  {
    await using here = await open(version, server.port);
    await using there = await open(version, server.port);
    const lease = await here.holdfast.lock('old').acquire();
    const order: number[] = [];
    const waits: Promise<unknown>[] = [];
    for (let i = 0; i < 6; i++) {
      waits.push((i % 2 ? here : there).holdfast.lock('old').use(() => order.push(i)));
      await queued(server, 'old', i + 1);
    }
    await lease.release();
    await Promise.all(waits);
    expect(order).toEqual([0, 1, 2, 3, 4, 5]);

    const again = await here.holdfast.lock('old').acquire();
    const waiting = there.holdfast.lock('old').acquire();
    await queued(server, 'old', 1);
    await server.command('CLIENT', 'KILL', 'TYPE', 'pubsub');
    await queued(server, 'old', 1);
    await again.release();
    await waiting;
  }
  await eventually(async () => (await connections()) === before, { what: 'all connections are closed' });
});

test.each(VERSIONS)('%s leaves no connection when closed while it is connecting', async (version) => {
  await using server = await startServer();
  const { client, end } = await connect(version, server.port);
  await expectNoLeakAfterEarlyClose(recogniseClient(client), server);
  await end();
});

test(`${FIRST_OF_5} reports a lost lease, also from a release that waits for a reconnect`, async () => {
  await using link = await breakable((port) => connect(FIRST_OF_5, port));
  await using holdfast = impatient(link.client, PATIENT);
  const acquire = (name: string) => holdfast.lock(name).acquire();
  const [online, offline, kept] = await Promise.all([acquire('a'), acquire('b'), acquire('c')]);
  await link.server.command('DEL', 'a', 'b', 'c');
  expect(await online.release()).toBe('lost');
  await link.drain();
  await link.disconnect();
  const [outcome] = await Promise.all([offline.release(), link.reconnect()]);
  expect(outcome).toBe('lost');
  await eventually(() => kept.lost, { what: 'the check after a reconnect finds the loss' });
});
