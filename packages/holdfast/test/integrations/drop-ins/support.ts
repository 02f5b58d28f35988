/** The original libraries beside our entries, and an isolated key space for each side of a comparison. */
import { createRequire } from 'node:module';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { Redis, type RedisOptions } from 'ioredis';
import { afterAll, beforeAll } from 'vitest';
import {
  type RedisProcess,
  type ServerOptions,
  startProxy,
  startServers,
} from '../../../../testkit/src/index.ts';
import * as semaphore from '../../../src/integrations/redis-semaphore/index.ts';
import * as redlock from '../../../src/integrations/redlock/index.ts';
import redlock4 from '../../../src/integrations/redlock4/index.ts';

// biome-ignore lint/suspicious/noExplicitAny: these tests pass what untyped programs pass
export type Any = any;
export type Libraries = Record<'redlock' | 'fork' | 'redlock4' | 'semaphore', Any>;

const require = createRequire(import.meta.url);

export const OURS: Libraries = { redlock, fork: redlock, redlock4, semaphore };
export const ORIGINALS: Libraries = {
  redlock: require('redlock'),
  fork: require('@sesamecare-oss/redlock'),
  redlock4: require('redlock4'),
  semaphore: require('redis-semaphore'),
};

/** A semaphore of that library, of the class that suits the clients and the weight. By default, it tries once. */
export function permitOf(
  library: Any,
  clients: readonly object[],
  name: string,
  limit: number,
  more: Any = {},
): Any {
  const { weight, ...given } = more;
  const [servers, prefix] = clients.length > 1 ? [clients, 'Redlock'] : [clients[0], ''];
  const options = { acquireAttemptsLimit: 1, lockTimeout: 600_000, ...given };
  return weight === undefined
    ? new library[`${prefix}Semaphore`](servers, name, limit, options)
    : new library[`${prefix}MultiSemaphore`](servers, name, limit, weight, options);
}

export interface World extends AsyncDisposable {
  readonly clients: Redis[];
  readonly redis: Redis;
  /** Holds back requests or replies until the result is called. */
  stall(direction?: 'up' | 'down'): () => void;
  delayReplies(ms: number): void;
  /**
   * Resolves when no command is in flight. A call returns on a majority, while the last server may still need
   * several round trips.
   */
  idle(): Promise<void>;
  /** The keys that exist on any server, without the prefix. */
  keys(): Promise<string[]>;
  /** The same key space for a new Redis user. Key patterns in the ACL `rules` get the prefix. */
  restrictedTo(rules: string): Promise<World>;
}

/** Starts three servers for the test file. */
export function useWorlds(
  serverOptions: ServerOptions = {},
): (serverCount?: number, options?: Omit<RedisOptions, 'replyMapping'>) => Promise<World> {
  let servers: RedisProcess[] = [];
  let worlds = 0;
  beforeAll(async () => {
    servers = await startServers(3, serverOptions);
  });
  afterAll(() => Promise.all(servers.map((server) => server.shutdown())));
  return async function newWorld(
    serverCount = 1,
    options: Omit<RedisOptions, 'replyMapping'> = {},
  ): Promise<World> {
    const keyPrefix = `world${++worlds}:`;
    const proxies = await Promise.all(servers.slice(0, serverCount).map(startProxy));
    const clients = proxies.map(
      ({ port }) => new Redis({ host: '127.0.0.1', port, keyPrefix, lazyConnect: true, ...options }),
    );
    await Promise.all(clients.map((client) => client.on('error', () => {}).connect()));
    const redis = clients[0] as Redis;
    return {
      clients,
      redis,
      stall(direction = 'up') {
        for (const proxy of proxies) proxy.silence(direction);
        return () => {
          for (const proxy of proxies) proxy.heal();
        };
      },
      delayReplies(downMs) {
        for (const proxy of proxies) proxy.delay({ downMs });
      },
      async idle() {
        do {
          await Promise.all(clients.map((client) => client.ping()));
          await setImmediate();
        } while (clients.some(({ commandQueue }) => commandQueue.length > 0));
      },
      async keys() {
        const keys = await Promise.all(clients.map((client) => client.keys(`${keyPrefix}*`)));
        return [...new Set(keys.flat())].map((key) => key.slice(keyPrefix.length)).sort();
      },
      async restrictedTo(rules) {
        const username = `user${++worlds}`;
        const list = rules.replaceAll('~', `~${keyPrefix}`).split(' ');
        await Promise.all(clients.map((client) => client.acl('SETUSER', username, 'on', '>secret', ...list)));
        return await newWorld(serverCount, { keyPrefix, username, password: 'secret' });
      },
      async [Symbol.asyncDispose]() {
        for (const client of clients) client.disconnect();
        await Promise.all(proxies.map((proxy) => proxy.shutdown()));
      },
    };
  };
}

export async function duringStall<T>(
  world: World,
  ms: number,
  call: () => Promise<T>,
  direction?: 'up' | 'down',
): Promise<T> {
  const resumed = setTimeout(ms).then(world.stall(direction));
  return await call().finally(() => resumed);
}

/** `ok`, or the error's message. */
export async function outcomeOf(call: () => unknown): Promise<string> {
  try {
    await call();
    return 'ok';
  } catch (error) {
    return (error as Error).message;
  }
}
