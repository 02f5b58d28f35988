import { setImmediate } from 'node:timers/promises';
import { eventually, type RedisProcess } from '../../../testkit/src/index.ts';
import type { Client } from '../../src/clients/client.ts';
import { recorder } from './kinds.ts';

/** Closes subscribers at each step of connecting, and expects the server to keep none of the connections. */
export async function expectNoLeakAfterEarlyClose(client: Client, server: RedisProcess): Promise<void> {
  const connections = async () => String(await server.command('CLIENT', 'LIST')).match(/^id=/gm)?.length;
  await client.send({ name: 'PING', keys: [] });
  const before = await connections();
  for (const nextStep of [() => Promise.resolve(), () => setImmediate()])
    for (let steps = 0; steps < 8; steps++) {
      const subscriber = await client.openSubscriber(recorder().events);
      subscriber.subscribe('early').catch(() => {});
      for (let step = 0; step < steps; step++) await nextStep();
      await subscriber.close();
    }
  // The server has accepted every earlier connection by the time that it confirms this subscription.
  const last = await client.openSubscriber(recorder().events);
  await last.subscribe('last');
  await last.close();
  await eventually(async () => (await connections()) === before, { what: 'all connections are closed' });
}
