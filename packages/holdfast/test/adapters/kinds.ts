import { promisify } from 'node:util';
import { Redis as Redis6 } from 'ioredis';
import Redis4 from 'ioredis4';
import { Redis as Redis5 } from 'ioredis5';
import { Redis as Valkey } from 'iovalkey';
import * as redis6 from 'redis';
import * as redis3 from 'redis3';
import * as redis4 from 'redis4';
import * as redis5 from 'redis5';
import type { Client } from '../../src/clients/client.ts';
import {
  fromGlide,
  fromIoredis,
  fromIovalkey,
  fromNodeRedis,
  fromNodeRedis3,
  fromNodeRedis4,
  fromNodeRedisPool,
  type NodeRedis3Like,
} from '../../src/clients/index.ts';
import { glide } from '../suites/glide.ts';

export interface Wish {
  port: number;
  username?: string;
  password?: string;
  keyPrefix?: string;
  db?: number;
  /** The certificate to trust, for TLS. */
  ca?: string;
}

export interface Opened {
  raw: object;
  client: Client;
  end(): unknown;
}

export interface Kind {
  name: string;
  prefixes: boolean;
  /** Does not wait for a connection, if the client allows that. */
  open(wish: Wish): Opened | Promise<Opened>;
  connect?(raw: object): Promise<unknown>;
}

type IoredisClass = new (options: object) => Redis5;

function ioredis(name: string, Class: unknown, extra: object = {}): Kind {
  return {
    name,
    prefixes: true,
    open({ ca, ...wish }) {
      const tls = ca && { tls: { ca, servername: 'localhost' } };
      const raw = new (Class as IoredisClass)({ host: '127.0.0.1', ...wish, ...tls, ...extra });
      raw.on('error', () => {});
      const client = name.startsWith('iovalkey') ? fromIovalkey(raw) : fromIoredis(raw);
      return { raw, client, end: () => raw.disconnect() };
    },
  };
}

function nodeRedisOptions({ port, db, ca, ...wish }: Wish, RESP: 2 | 3) {
  const tls = ca ? { tls: true as const, ca, servername: 'localhost' } : {};
  return {
    ...wish,
    RESP,
    ...(db === undefined ? {} : { database: db }),
    socket: { host: '127.0.0.1', port, ...tls, reconnectStrategy: 50 },
  };
}

function nodeRedis(name: string, library: unknown, RESP: 2 | 3, prefixes: boolean): Kind {
  const { createClient } = library as typeof redis6;
  return {
    name: `${name} RESP${RESP}`,
    prefixes,
    open(wish) {
      const raw = createClient(nodeRedisOptions(wish, RESP));
      raw.on('error', () => {});
      return { raw, client: fromNodeRedis(raw), end: () => raw.isOpen && raw.destroy() };
    },
    connect: (raw) => (raw as ReturnType<typeof createClient>).connect(),
  };
}

const nodeRedis4: Kind = {
  name: 'node-redis 4',
  prefixes: false,
  open(wish) {
    const raw = redis4.createClient(nodeRedisOptions(wish, 2));
    raw.on('error', () => {});
    return { raw, client: fromNodeRedis4(raw), end: () => raw.isOpen && raw.disconnect() };
  },
  connect: (raw) => (raw as ReturnType<typeof redis4.createClient>).connect(),
};

/** It connects at once. */
const nodeRedis3: Kind = {
  name: 'node-redis 3',
  prefixes: true,
  open({ username, keyPrefix, ca, ...wish }) {
    const tls = ca && { tls: { ca, servername: 'localhost' } };
    const options = { host: '127.0.0.1', user: username, prefix: keyPrefix, ...wish, ...tls };
    const redis = redis3.createClient({ ...options, retry_strategy: () => 50 });
    redis.on('error', () => {});
    const raw = { get: promisify(redis.get).bind(redis) };
    return { raw, client: fromNodeRedis3(redis as NodeRedis3Like), end: () => redis.end(true) };
  },
};

function pool(name: string, library: unknown, prefixes: boolean): Kind {
  const { createClientPool } = library as typeof redis6;
  return {
    name,
    prefixes,
    open(wish) {
      const raw = createClientPool(nodeRedisOptions(wish, 3));
      raw.on('error', () => {});
      return { raw, client: fromNodeRedisPool(raw), end: () => raw.destroy() };
    },
    connect: (raw) => (raw as ReturnType<typeof createClientPool>).connect(),
  };
}

function viaGlide({ GlideClient, ProtocolVersion }: NonNullable<typeof glide>, extra: object = {}): Kind {
  return {
    name: 'GLIDE',
    prefixes: false,
    async open({ port, username, password, db, ca }) {
      const raw = await GlideClient.createClient({
        addresses: [{ host: ca ? 'localhost' : '127.0.0.1', port }],
        protocol: ProtocolVersion.RESP3,
        // Its default of 250 ms is too short for a busy machine, and an adapter does not retry.
        requestTimeout: 30_000,
        ...(password !== undefined && { credentials: { password, ...(username && { username }) } }),
        ...(db !== undefined && { databaseId: db }),
        ...(ca && {
          useTLS: true,
          advancedConfiguration: { tlsAdvancedConfiguration: { rootCertificates: ca } },
        }),
        ...extra,
      });
      return { raw, client: fromGlide(raw), end: () => raw.close() };
    },
  };
}

export const KINDS: Kind[] = [
  ioredis('ioredis 4', Redis4),
  ioredis('ioredis 5', Redis5),
  ioredis('ioredis 6', Redis6),
  ioredis('ioredis 6 RESP2', Redis6, { protocol: 2 }),
  ioredis('ioredis 6 pipelining', Redis6, { enableAutoPipelining: true }),
  ioredis('ioredis 6 lazy', Redis6, { lazyConnect: true }),
  ioredis('iovalkey', Valkey),
  nodeRedis('node-redis 6', redis6, 3, true),
  nodeRedis('node-redis 6', redis6, 2, true),
  nodeRedis('node-redis 5', redis5, 3, false),
  nodeRedis('node-redis 5', redis5, 2, false),
  nodeRedis3,
  nodeRedis4,
  pool('node-redis 6 pool', redis6, true),
  pool('node-redis 5 pool', redis5, false),
  ...(glide ? [viaGlide(glide)] : []),
];

/** Records a subscriber's events. */
export function recorder() {
  const messages: string[] = [];
  const dropped: string[] = [];
  const log = { messages, dropped, resubscribed: 0 };
  const events = {
    message: (channel: string, text: string) => void messages.push(`${channel} ${text}`),
    resubscribed: () => void log.resubscribed++,
    dropped: (channel: string) => void dropped.push(channel),
  };
  return { log, events };
}
