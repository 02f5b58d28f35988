/** Creates and connects ioredis clients. */
import type { ConnectionOptions as TlsOptions } from 'node:tls';
import { Cluster, Redis, type RedisOptions } from 'ioredis';
import { keepSecret } from '../say/redact.ts';
import { Away, whyNot } from './away.ts';
import type { Place } from './place.ts';

export type Client = Redis | Cluster;

export interface Connection {
  readonly place: Place;
  readonly client: Client;
}

/** The connect timeout, and the timeout of each command. */
const PATIENCE_MS = 5_000;

/** Resolves once the server replies. From then on, the client reconnects automatically. */
export async function connect(place: Place, trust: TlsOptions): Promise<Connection> {
  const attempt = open(place, trust);
  try {
    await within(PATIENCE_MS, attempt.client.connect());
    await within(PATIENCE_MS, answer(attempt.client, place));
  } catch (error) {
    attempt.client.disconnect();
    throw whyNot(place, attempt.lastError() ?? (error as Error));
  }
  attempt.connected();
  return { place, client: attempt.client };
}

/** How long to wait for the other servers once a majority is connected. */
const STRAGGLERS_MS = 300;

/** Resolves once a majority is connected. The other clients keep reconnecting, and fail fast until they succeed. */
export async function connectMajority(places: readonly Place[], trust: TlsOptions): Promise<Connection[]> {
  const attempts = places.map((place) => ({ place, ...open(place, trust, { enableOfflineQueue: false }) }));
  const majority = Math.floor(places.length / 2) + 1;
  const errors = new Map<Place, Error>();
  const all: Promise<void>[] = [];
  await new Promise<void>((resolve) => {
    let up = 0;
    for (const { place, client, connected, lastError } of attempts) {
      connected();
      const failed = (error: Error) => {
        errors.set(place, lastError() ?? error);
        if (errors.size > places.length - majority) resolve();
      };
      const answered = () => void (++up >= majority && resolve());
      all.push(within(PATIENCE_MS, firstAnswer(client, place)).then(answered, failed));
    }
  });
  await within(STRAGGLERS_MS, Promise.all(all)).catch(() => {});
  if (errors.size > places.length - majority) {
    for (const { client } of attempts) client.disconnect();
    const each = [...errors].map(([place, error]) => whyNot(place, error).message);
    throw new Away(`${majority} of ${places.length} servers are required: ${each.join('; ')}`);
  }
  return attempts.map(({ place, client }) => ({ place, client }));
}

/** Rejects at the first error, although the client keeps trying to connect. */
function firstAnswer(client: Client, place: Place): Promise<unknown> {
  return new Promise((resolve, reject) => {
    client.once('error', reject);
    client
      .connect()
      .then(() => answer(client, place))
      .then(resolve, reject);
  });
}

/** Checks that the server replies. NOPERM counts: the command that needs a permission reports it, and so does `doctor`. */
async function answer(client: Client, { db }: Place): Promise<void> {
  // If the server refuses the database, ioredis itself would silently use database 0.
  if (client instanceof Redis && db > 0) await client.select(db);
  await client.ping().catch((error: Error) => {
    if (!error.message.startsWith('NOPERM')) throw error;
  });
}

interface Attempt {
  readonly client: Client;
  /** Enables automatic reconnection. */
  connected(): void;
  lastError(): Error | undefined;
}

function open(place: Place, trust: TlsOptions, more: RedisOptions = {}): Attempt {
  let last: Error | undefined;
  let repair = false;
  const again = (times: number) => (repair ? Math.min(50 * times, 1_000) : null);
  const client = make(place, again, { ...(place.tls && { tls: trust }), ...more });
  // Remember the last error: when a connection closes, that is the reason.
  client.on('error', (error: Error) => {
    last = reasonIn(error);
    // After a reconnect, the server may be another one, which refuses the database. Then connect again.
    if (repair && isAboutDatabase(error)) client.disconnect(true);
  });
  return {
    client,
    connected: () => {
      repair = true;
    },
    lastError: () => last,
  };
}

function make(place: Place, again: (times: number) => number | null, more: RedisOptions): Client {
  const { kind, addresses, db, path, tls, username, password, master } = place;
  const [first] = addresses;
  const common: RedisOptions = {
    ...(username !== undefined && { username }),
    ...(password !== undefined && { password }),
    db,
    lazyConnect: true,
    connectTimeout: PATIENCE_MS,
    // For the CLI's own commands, none of which blocks. The library has a shorter timeout.
    commandTimeout: PATIENCE_MS,
    // A server that is loading refuses commands with LOADING, and Holdfast then waits for it.
    enableReadyCheck: false,
    maxRetriesPerRequest: null,
    retryStrategy: again,
    ...more,
  };
  if (kind === 'cluster')
    return new Cluster([...addresses], {
      redisOptions: common,
      lazyConnect: true,
      clusterRetryStrategy: again,
      shardedSubscribers: true,
      slotsRefreshTimeout: PATIENCE_MS,
      // Connect to the nodes by name, since their certificates contain names.
      ...(tls && {
        dnsLookup: (host: string, found: (error: null, address: string) => void) => found(null, host),
      }),
    });
  const { REDIS_SENTINEL_PASSWORD: sentinelPassword } = process.env;
  keepSecret(sentinelPassword);
  if (kind === 'sentinel')
    return new Redis({
      ...common,
      sentinels: [...addresses],
      name: master ?? '',
      sentinelRetryStrategy: again,
      ...(sentinelPassword && { sentinelPassword }),
      ...(tls && { enableTLSForSentinelMode: true }),
    });
  if (path !== undefined) return new Redis({ ...common, path });
  return new Redis({ ...common, ...(first && { host: first.host, port: first.port }) });
}

function isAboutDatabase(error: Error & { command?: { name?: string } }): boolean {
  return error.command?.name === 'select';
}

/** A Cluster error wraps the last node's error. */
function reasonIn(error: Error & { lastNodeError?: Error }): Error {
  return error.lastNodeError ?? error;
}

async function within<T>(ms: number, work: Promise<T>): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`no reply within ${ms / 1_000} s`)), ms);
  });
  try {
    return await Promise.race([work, late]);
  } finally {
    clearTimeout(timer);
  }
}
