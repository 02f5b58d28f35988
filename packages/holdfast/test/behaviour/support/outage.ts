/** Clients that use the offline queue, behind a proxy that a test can take down. */
import type { EventEmitter } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createClientPool } from 'redis';
import { createClientPool as createClientPool5 } from 'redis5';
import { eventually, startProxy, startServer } from '../../../../testkit/src/index.ts';
import { Holdfast, type HoldfastOptions } from '../../../src/index.ts';
import { type ClientName, clients, type Made, reusingClientClass } from '../../suites/clients.ts';
import { PATIENT } from '../../suites/timeouts.ts';

export interface UserClient extends EventEmitter {
  get(key: string): Promise<string | null>;
  ping(): Promise<unknown>;
}

type Connect = (port: number) => Promise<Made>;

export const IOREDIS_OPTIONS = { maxRetriesPerRequest: null, retryStrategy: () => 20 };

export const nodeRedisOptions = (port: number) => ({
  socket: reusingClientClass({ host: '127.0.0.1', port, reconnectStrategy: 20 }),
  commandOptions: { timeout: 600_000 },
});

function plain(kind: ClientName): Connect {
  return (port) => clients[kind]({ port }, kind.startsWith('io') ? IOREDIS_OPTIONS : nodeRedisOptions(port));
}

/** With one connection, a command of the test cannot overtake a write that is in flight. */
function pool(create: typeof createClientPool): Connect {
  return async (port) => {
    const client = create(nodeRedisOptions(port), { maximum: 1, acquireTimeout: 600_000 });
    await client.on('error', () => {}).connect();
    return { client, end: async () => client.destroy() };
  };
}

export const QUEUEING = {
  'ioredis 5': plain('ioredis 5'),
  'ioredis 6': plain('ioredis 6'),
  iovalkey: plain('iovalkey'),
  'node-redis 5': plain('node-redis 5'),
  'node-redis 6': plain('node-redis 6'),
  'a pool of node-redis 5': pool(createClientPool5 as never),
  'a pool of node-redis 6': pool(createClientPool),
};

/** A server and a connected client. */
export async function breakable(connect: Connect) {
  const server = await startServer();
  const proxy = await startProxy(server);
  const made = await connect(proxy.port);
  const client = made.client as UserClient;
  /** Resolves when the server has run what was queued, and the commands that the replies cause. */
  const drain = async () => {
    for (let roundTrip = 0; roundTrip < 4; roundTrip++) await eventually(() => client.ping());
  };
  await drain();
  return {
    server,
    proxy,
    client,
    drain,
    /** Resolves when the client has noticed. */
    async disconnect() {
      await proxy.refuse();
      proxy.cut();
      let listener = () => {};
      await new Promise<void>((resolve) => {
        listener = resolve;
        client.on('error', listener);
      });
      client.off('error', listener);
      await nextTurn();
    },
    async reconnect() {
      await proxy.refuse(false);
      await drain();
    },
    async [Symbol.asyncDispose]() {
      await made.end();
      await Promise.all([proxy.shutdown(), server.shutdown()]);
    },
  };
}

/** An instance whose commands time out soon. Its acquires are retried for long. */
export function impatient(client: object, options?: Partial<HoldfastOptions>): Holdfast {
  return new Holdfast(client, { prefix: false, ...PATIENT, commandTimeoutMs: 500, ...options }).on(
    'warning',
    () => {},
  );
}
