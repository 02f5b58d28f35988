import type { Cluster, Redis } from 'ioredis';

export type Client = Redis | Cluster;

export interface Settings {
  /** Has no effect: Holdfast has its own allowance for the drift of clocks. */
  readonly driftFactor?: number;
  /** An acquire waits in the queue for this many times `retryDelay`; -1 waits forever. Default 10. */
  readonly retryCount?: number;
  /** The pause between two tries, in ms. Default 200. */
  readonly retryDelay?: number;
  /** By how much that pause varies at random if `queue` is false, in ms. Default 100. */
  readonly retryJitter?: number;
  /** Has no effect: `using` renews the lock after a third of the duration. */
  readonly automaticExtensionThreshold?: number;
  /**
   * `false` tries again after each `retryDelay`, as redlock does, instead of waiting in Holdfast's queue. Use it while processes with the
   * original library use the same locks: Holdfast hands a lock from one waiter to the next, so it would never be free for them. Default
   * true.
   */
  readonly queue?: boolean;
  /**
   * The number of the database for the locks, 0 to 15; any other number counts as 0. Only with a single client of a single server. Default:
   * the client's own database. (The fork of redlock uses database 0 by default, even if the client has another one.)
   */
  readonly db?: number;
}

/** The settings with every default filled in. */
export type FullSettings = Required<Settings>;

const DEFAULTS: Omit<FullSettings, 'db'> = {
  driftFactor: 0.01,
  retryCount: 10,
  retryDelay: 200,
  retryJitter: 100,
  automaticExtensionThreshold: 500,
  queue: true,
};

export function withDefaults(
  settings: Partial<Settings> | undefined,
  clients: ReadonlySet<Client>,
): FullSettings {
  const { db } = settings ?? {};
  return { ...DEFAULTS, ...settings, db: db === undefined ? databaseOf(clients) : known(db) };
}

const known = (db: number) => (Number.isInteger(db) && db >= 0 && db <= 15 ? db : 0);

function databaseOf([first]: Iterable<Client>): number {
  return (!first?.isCluster && (first as Redis | undefined)?.options?.db) || 0;
}

/** A duplicate of the client for another database. It is closed with the client. */
function clientOf(client: Redis, db: number): Redis {
  const other = client.duplicate({ db });
  other.on('error', () => {}); // the commands reject, and the user's own client emits the same errors
  client.once('end', () => other.disconnect());
  return other;
}

/** The clients to use for the locks: the given ones, or a duplicate for database `db`. */
export function inDatabase(clients: ReadonlySet<Client>, db: number | undefined): Client[] {
  const [only, ...others] = clients;
  if (db === undefined || only === undefined || others.length > 0 || only.isCluster) return [...clients];
  const client = only as Redis;
  return [client.options.db === db ? client : clientOf(client, db)];
}
