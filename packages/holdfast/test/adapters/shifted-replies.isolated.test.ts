/**
 * A connection dies in the tick in which commands were sent. node-redis 5 then writes them to the dead
 * socket, but waits for their replies on the next connection, where each reply is matched to an earlier
 * command.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import * as redis6 from 'redis';
import * as redis4 from 'redis4';
import * as redis5 from 'redis5';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type RedisProcess, startServer } from '../../../testkit/src/index.ts';
import type { Client } from '../../src/clients/client.ts';
import { recogniseClient } from '../../src/clients/index.ts';
import { tierOf } from '../suites/tiers.ts';

const ROUNDS = 20;

const CLIENTS = [
  ['node-redis 4', (port: number) => redis4.createClient({ socket: { host: '127.0.0.1', port } })],
  [
    'node-redis 4 in legacy mode',
    (port: number) => redis4.createClient({ legacyMode: true, socket: { host: '127.0.0.1', port } }),
  ],
  ['node-redis 5', (port: number) => redis5.createClient({ socket: { host: '127.0.0.1', port } })],
  ['node-redis 6', (port: number) => redis6.createClient({ socket: { host: '127.0.0.1', port } })],
] as const;

for (const [name, make] of CLIENTS)
  describe(`a connection that dies with commands not yet written: ${name}`, tierOf(name), () => {
    let server: RedisProcess;
    const sockets: Socket[] = [];
    const keep = (message: unknown) => void sockets.push((message as { socket: Socket }).socket);

    beforeAll(async () => {
      server = await startServer();
      subscribe('net.client.socket', keep);
    });
    afterAll(async () => {
      unsubscribe('net.client.socket', keep);
      await server?.shutdown();
    });

    it('matches each reply to its command', async () => {
      const raw = make(server.port);
      raw.on('error', () => {});
      await raw.connect();
      const client = recogniseClient(raw);
      for (let round = 0; round < ROUNDS; round++) {
        const dying = sockets.at(-1);
        const early = await inATurn(server.port, () => {
          const sent = [0, 1, 2].map((i) => echo(client, `${round} early ${i}`));
          dying?.destroy(new Error('read ECONNRESET'));
          return sent;
        });
        const late = [0, 1, 2].map((i) => echo(client, `${round} late ${i}`));
        await Promise.all([...early, ...late]);
      }
      client.detach();
      await ('destroy' in raw ? raw.destroy() : raw.disconnect());
    });
  });

/** Expects the command's own reply or a connection error. */
async function echo(client: Client, text: string): Promise<void> {
  const reply = await client.send({ name: 'ECHO', head: [text], keys: [] }).catch((error: Error) => error);
  if (reply instanceof Error) expect(reply.message).toMatch(/abort|closed|ECONNRESET/i);
  else expect(reply).toBe(text);
}

/** Runs `what` in the event loop's poll phase, where a connection reset would be reported. */
async function inATurn<T>(port: number, what: () => T): Promise<T> {
  const other = connect(port, '127.0.0.1');
  await once(other, 'connect');
  const ran = new Promise<T>((resolve) => other.once('data', () => resolve(what())));
  other.write('PING\r\n');
  const result = await ran;
  other.destroy();
  return result;
}
