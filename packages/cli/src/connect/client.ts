/** Creates and connects ioredis clients. */

import type { ConnectionOptions as TlsOptions } from 'node:tls';
import { Cluster, Redis, type RedisOptions } from 'ioredis';
import { registerSecret } from '../format/redact.ts';
import { majorityOf, Shards, tlsFailure } from '../internal.ts';
import type { Address } from './address.ts';
import { connectionError, Unreachable } from './errors.ts';
import { connectTimeoutMs, TIMEOUT_MS, withTimeout } from './timeout.ts';
import { withTlsCause } from './tls.ts';
import { ignoreLaterTlsErrors } from './tls-sockets.ts';

export type Client = Redis | Cluster;

/** `replyMapping` would change the type of the client. */
type Options = Omit<RedisOptions, 'replyMapping'>;

export interface Connection {
  readonly address: Address;
  readonly client: Client;
  /** Set for a Cluster. */
  readonly shards: Shards | undefined;
}

function connectionOf(address: Address, client: Client): Connection {
  return { address, client, shards: Shards.of(client, (reply) => withTimeout(TIMEOUT_MS, reply)) };
}

/** Resolves once the server replies. From then on, the client reconnects automatically. */
export async function connect(
  address: Address,
  tlsOptions: TlsOptions,
  discoveryMs: number,
): Promise<Connection> {
  try {
    return await connectOnce(address, tlsOptions, discoveryMs).catch((error: Error) => {
      // The URL says that the master uses TLS. Its Sentinels may or may not.
      if (!address.tls || !/^All sentinels.*Connection is closed/s.test(error.message)) throw error;
      return connectOnce(address, tlsOptions, discoveryMs, { sentinelTLS: tlsOptions });
    });
  } catch (error) {
    throw connectionError(address, await withTlsCause(error as Error, address, tlsOptions), tlsOptions);
  }
}

async function connectOnce(
  address: Address,
  tlsOptions: TlsOptions,
  discoveryMs: number,
  overrides?: Options,
): Promise<Connection> {
  const attempt = open(address, tlsOptions, discoveryMs, overrides);
  try {
    await withTimeout(connectTimeoutMs(address.hosts), attempt.client.connect());
    await withTimeout(TIMEOUT_MS, handshake(attempt.client, address));
  } catch (error) {
    attempt.client.disconnect();
    throw attempt.lastError() ?? error;
  }
  attempt.connected();
  return connectionOf(address, attempt.client);
}

/** How long to wait for the other servers once a majority is connected. */
const STRAGGLERS_MS = 300;

/**
 * Resolves once a majority is connected. The other clients keep reconnecting, and fail fast until they
 * succeed.
 */
export async function connectMajority(
  addresses: readonly Address[],
  tlsOptions: TlsOptions,
  discoveryMs: number,
): Promise<Connection[]> {
  const attempts = addresses.map((address) => ({
    address,
    ...open(address, tlsOptions, discoveryMs, { enableOfflineQueue: false }),
  }));
  const majority = majorityOf(addresses.length);
  const errors = new Map<Address, Error>();
  const all: Promise<void>[] = [];
  await new Promise<void>((resolve) => {
    let up = 0;
    for (const { address, client, connected, lastError } of attempts) {
      connected();
      const failed = (error: Error) => {
        errors.set(address, lastError() ?? error);
        if (errors.size > addresses.length - majority) resolve();
      };
      const succeeded = () => void (++up >= majority && resolve());
      all.push(
        withTimeout(connectTimeoutMs(address.hosts), firstHandshake(client, address)).then(succeeded, failed),
      );
    }
  });
  await withTimeout(STRAGGLERS_MS, Promise.all(all)).catch(() => {});
  if (errors.size > addresses.length - majority) {
    for (const { client } of attempts) client.disconnect();
    const reasons = [...errors].map(
      ([address, error]) => connectionError(address, error, tlsOptions).message,
    );
    throw new Unreachable(`${majority} of ${addresses.length} servers are required: ${reasons.join('; ')}`);
  }
  return attempts.map(({ address, client }) => connectionOf(address, client));
}

/** Rejects at the first error, although the client keeps trying to connect. */
function firstHandshake(client: Client, address: Address): Promise<unknown> {
  return new Promise((resolve, reject) => {
    client.once('error', reject);
    client
      .connect()
      .then(() => handshake(client, address))
      .then(resolve, reject);
  });
}

/**
 * Checks that the server replies. NOPERM counts: the command that needs a permission reports it, and so does
 * `doctor`.
 */
async function handshake(client: Client, { db }: Address): Promise<void> {
  // One node has already replied, and a PING might go to another that is down.
  if (client instanceof Cluster) return;
  // If the server refuses the database, ioredis itself would silently use database 0.
  if (db > 0) await client.select(db);
  await client.ping().catch((error: Error) => {
    if (!error.message.startsWith('NOPERM')) throw error;
  });
  // After a failed AUTH, the PING may succeed as the default user. ioredis reports the failure a tick later,
  // and closes the socket.
  await new Promise(setImmediate);
  if (!client.stream.writable) throw new Error('Connection is closed.');
}

/**
 * Reconnects when the server has been demoted to a replica, since its address may now lead to the new master.
 */
export function followFailovers({ client }: Connection): void {
  // Redis 6 puts a prefix before the error of a script.
  if (client instanceof Redis)
    client.options.reconnectOnError = ({ message }) => message.includes('READONLY');
}

interface Attempt {
  readonly client: Client;
  /** Enables automatic reconnection. */
  connected(): void;
  lastError(): Error | undefined;
}

function open(
  address: Address,
  tlsOptions: TlsOptions,
  discoveryMs: number,
  overrides: Options = {},
): Attempt {
  if (address.tls) ignoreLaterTlsErrors();
  let last: Error | undefined;
  let reconnects = false;
  const retryDelay = (times: number) => (reconnects ? Math.min(50 * times, 1_000) : null);
  const client = create(address, retryDelay, discoveryMs, {
    ...(address.tls && { tls: tlsOptions }),
    ...overrides,
  });
  // Remember the last error: when a connection closes, that is the reason.
  client.on('error', (error: Error) => {
    // The reset that follows a refused handshake must not hide its cause.
    if (reconnects || tlsFailure(last) === undefined) last = rootCause(error);
    // After a reconnect, the server may be another one, which refuses the database. Then connect again.
    if (reconnects && isSelectError(error)) client.disconnect(true);
  });
  return {
    client,
    connected: () => {
      reconnects = true;
    },
    lastError: () => last,
  };
}

function create(
  address: Address,
  retryDelay: (times: number) => number | null,
  discoveryMs: number,
  overrides: Options,
): Client {
  const { kind, hosts, db, family, path, tls, username, password, master } = address;
  const [first] = hosts;
  const common: Options = {
    ...(username !== undefined && { username }),
    ...(password !== undefined && { password }),
    db,
    lazyConnect: true,
    connectTimeout: TIMEOUT_MS,
    // For the CLI's own commands, none of which blocks. The library has a shorter timeout.
    commandTimeout: TIMEOUT_MS,
    // A server that is loading refuses commands with LOADING, and Holdfast then waits for it.
    enableReadyCheck: false,
    // twemproxy closes the connection on HELLO and on CLIENT SETINFO.
    protocol: 2,
    disableClientInfo: true,
    maxRetriesPerRequest: null,
    retryStrategy: retryDelay,
    ...overrides,
  };
  if (kind === 'cluster')
    return new Cluster([...hosts], {
      redisOptions: common,
      lazyConnect: true,
      clusterRetryStrategy: retryDelay,
      // The check asks a random node, and would keep `doctor` from examining a Cluster that is down.
      enableReadyCheck: false,
      slotsRefreshTimeout: discoveryMs,
      // Connect to the nodes by name, since their certificates contain names.
      ...(tls && {
        dnsLookup: (host: string, found: (error: null, address: string) => void) => found(null, host),
      }),
    });
  const { REDIS_SENTINEL_PASSWORD: sentinelPassword } = process.env;
  registerSecret(sentinelPassword);
  if (kind === 'sentinel')
    return new Redis({
      ...common,
      sentinels: [...hosts],
      name: master ?? '',
      sentinelRetryStrategy: retryDelay,
      sentinelCommandTimeout: discoveryMs,
      ...(sentinelPassword && { sentinelPassword }),
      ...(tls && { enableTLSForSentinelMode: true }),
    });
  if (path !== undefined) return new Redis({ ...common, path });
  return new Redis({ ...common, family, ...(first && { host: first.host, port: first.port }) });
}

function isSelectError(error: Error & { command?: { name?: string } }): boolean {
  return error.command?.name === 'select';
}

/** A Cluster error wraps the last node's error. */
function rootCause(error: Error & { lastNodeError?: Error }): Error {
  return error.lastNodeError ?? error;
}
