/** The clients, with the options that change their replies or their keys. */
import { Cluster } from 'ioredis';
import Redis4 from 'ioredis4';
import * as redis6 from 'redis';
import * as redis4 from 'redis4';
import * as redis5 from 'redis5';
import type { Client } from '../../src/index.ts';
import { type ClientName, clients, clusters, glideCluster, type Made } from '../suites/clients.ts';
import { glide } from '../suites/glide.ts';

export interface Variant {
  readonly name: string;
  readonly keyPrefix?: string | undefined;
  /** @param login further options of ioredis or node-redis */
  open(port: number, login?: object): Promise<Made>;
}

const keyPrefix = 'app:';
const host = '127.0.0.1';

function variant(client: ClientName, what = '', options: Record<string, unknown> = {}): Variant {
  return {
    name: what ? `${client} with ${what}` : client,
    keyPrefix: (options.keyPrefix ?? options.prefix) as string | undefined,
    open: (port, login) => clients[client]({ port }, { ...options, ...login }),
  };
}

function mapping({ RESP_TYPES }: typeof redis5 | typeof redis6): object {
  const { BLOB_STRING, SIMPLE_STRING, NUMBER, MAP, SET } = RESP_TYPES;
  return { [BLOB_STRING]: Buffer, [SIMPLE_STRING]: Buffer, [NUMBER]: String, [MAP]: Map, [SET]: Set };
}

/** The adapter of the manual, without a subscriber, over a client with these options. */
function custom(what: string, commandOptions: object): Variant {
  return {
    name: `a custom adapter with ${what}`,
    async open(port) {
      const { client, end } = await clients['node-redis 6']({ port }, { commandOptions });
      const adapter: Client = {
        kind: 'custom',
        keyPrefix: '',
        cluster: false,
        state: 'usable',
        drops: 0,
        send: ({ name, head = [], keys, tail = [] }) =>
          (client as redis6.RedisClientType).sendCommand([name, ...head, ...keys, ...tail], commandOptions),
        openSubscriber: () => Promise.reject(new Error('nobody waits in this test')),
        detach() {},
      };
      return { client: adapter, end };
    },
  };
}

export const IOREDIS: Variant = variant('ioredis 6');
export const NODE_REDIS: Variant = variant('node-redis 6');
export const PREFIXED: Variant = variant('ioredis 6', 'keyPrefix', { keyPrefix });
export const STRING_NUMBERS: Variant = variant('ioredis 6', 'stringNumbers', { stringNumbers: true });

/** Its default of 250 ms is too short for a busy machine. */
const PATIENT = { requestTimeout: 60_000 };

export const OTHERS: Variant[] = [
  variant('ioredis 6', 'automatic pipelines', { enableAutoPipelining: true }),
  variant('ioredis 5'),
  variant('ioredis 6', 'RESP2 and keyPrefix', { protocol: 2, keyPrefix }),
  variant('ioredis 5', 'stringNumbers', { stringNumbers: true }),
  variant('ioredis 6', 'RESP3 replies', { protocol: 3, replyMapping: 'resp3' }),
  variant('iovalkey'),
  variant('iovalkey', 'stringNumbers and keyPrefix', { stringNumbers: true, keyPrefix }),
  variant('node-redis 3', 'prefix', { prefix: keyPrefix }),
  variant('node-redis 3', 'return_buffers', { return_buffers: true }),
  variant('node-redis 3', 'detect_buffers', { detect_buffers: true }),
  variant('node-redis 3', 'string_numbers', { string_numbers: true }),
  variant('node-redis 5'),
  variant('node-redis 5', 'RESP3 and a type mapping', {
    RESP: 3,
    commandOptions: { typeMapping: mapping(redis5) },
  }),
  variant('node-redis 6', 'RESP2 and keyPrefix', { RESP: 2, keyPrefix }),
  variant('node-redis 6', 'a type mapping', { commandOptions: { typeMapping: mapping(redis6) } }),
  variant('node-redis 6', 'clientSideCache', { RESP: 3, clientSideCache: { ttl: 0, maxEntries: 0 } }),
  ...(glide
    ? [
        variant('GLIDE', '', PATIENT),
        variant('GLIDE', 'RESP2', { ...PATIENT, protocol: glide.ProtocolVersion.RESP2 }),
        variant('GLIDE', 'the Bytes decoder', { ...PATIENT, defaultDecoder: glide.Decoder.Bytes }),
      ]
    : []),
  custom('strings', {}),
  custom('Buffers', { typeMapping: { [redis6.RESP_TYPES.BLOB_STRING]: Buffer } }),
  custom('Buffers, and integers as strings', { typeMapping: mapping(redis6) }),
  {
    name: 'ioredis 4 with stringNumbers and keyPrefix',
    keyPrefix,
    async open(port) {
      const client = new Redis4({ host, port, stringNumbers: true, keyPrefix });
      return { client, end: async () => client.disconnect() };
    },
  },
  {
    name: 'node-redis 4',
    async open(port) {
      const client = await redis4.createClient({ socket: { host, port } }).connect();
      return { client, end: () => client.disconnect() };
    },
  },
  {
    name: 'a node-redis 6 pool',
    async open(port) {
      const client = redis6.createClientPool({ socket: { host, port } });
      await client.connect();
      return { client, end: async () => client.destroy() };
    },
  },
];

export const CLUSTER_CLIENTS: Variant[] = [
  ...Object.entries(clusters).map(([name, open]) => ({
    name,
    open: (port: number) => (name.startsWith('GLIDE') ? glideCluster([port], PATIENT) : open([port])),
  })),
  {
    name: 'ioredis 6 Cluster with stringNumbers and keyPrefix',
    keyPrefix,
    async open(port) {
      const client = new Cluster([{ host, port }], { keyPrefix, redisOptions: { stringNumbers: true } });
      return { client, end: async () => client.disconnect() };
    },
  },
];
