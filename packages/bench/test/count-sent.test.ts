/** Counts commands on connections to a real server. */
import { startServer } from '@holdfast/testkit';
import { expect, test } from 'vitest';
import { type Client, type ClientId, connect } from '../src/clients.ts';
import { countSent } from '../src/count-sent.ts';

const ping = (client: Client) => (client.kind === 'ioredis' ? client.redis.ping() : client.redis.ping());

async function countsCommands(id: ClientId): Promise<void> {
  await using server = await startServer();
  const client = await connect(id, server.port);
  const sent = countSent();
  await ping(client);
  expect(sent).toEqual({ commands: 1, writes: 1, turns: 1 });
  // Commands inside a script are not counted.
  await client.redis.get('*1\r\n');
  await (client.kind === 'ioredis'
    ? client.redis.eval("redis.call('set', KEYS[1], 1) return redis.call('get', KEYS[1])", 1, 'a')
    : client.redis.eval("redis.call('set', KEYS[1], 1) return redis.call('get', KEYS[1])", {
        keys: ['a'],
      }));
  expect(sent).toEqual({ commands: 3, writes: 3, turns: 3 });
  await Promise.all(Array.from({ length: 50 }, () => ping(client)));
  expect(sent).toMatchObject({ commands: 53, turns: 4 });
  client.close();
}

const TITLE = '%s: counts commands and socket writes';
test.each<ClientId>(['ioredis6', 'node-redis'])(TITLE, countsCommands);
test.each<ClientId>(['ioredis5'])(TITLE, { tags: ['extended'] }, countsCommands);
