/**
 * Creates clients with their default reconnect behaviour. A process loads only the client library that it
 * uses.
 */
import { createRequire } from 'node:module';
import { promisify } from 'node:util';
import type { ClientKind, Topology } from '../topology.ts';

export interface Connected {
  /** The argument for `new Holdfast(…)`: one client, or one for each node of a quorum. */
  readonly client: object;
  /** Sends a PING on the connection that Holdfast uses for its commands. */
  ping(): Promise<unknown>;
  end(): Promise<void>;
}

export async function connectTo(topology: Topology, kind: ClientKind): Promise<Connected> {
  const make = kind === 'GLIDE' ? glide : kind.startsWith('node-redis') ? nodeRedis : ioredis;
  if (topology.kind !== 'quorum') return make(topology, kind);
  const nodes = await Promise.all(
    topology.ports.map((port) => make({ kind: 'single', ports: [port] }, kind)),
  );
  return {
    client: nodes.map(({ client }) => client),
    ping: () => Promise.all(nodes.map((node) => node.ping())),
    end: async () => void (await Promise.all(nodes.map((node) => node.end()))),
  };
}

const HOST = '127.0.0.1';
const at = (port: number) => ({ host: HOST, port });

type Libraries = Readonly<Partial<Record<ClientKind, () => Promise<unknown>>>>;

function load<Library>(libraries: Libraries, kind: ClientKind): Promise<Library> {
  const one = libraries[kind];
  if (one === undefined) throw new Error(`unknown client ${kind}`);
  return one() as Promise<Library>;
}

const IO: Libraries = {
  'ioredis 6': () => import('ioredis'),
  'ioredis 5': () => import('ioredis5'),
  iovalkey: () => import('iovalkey'),
};

interface IoClient {
  on(event: 'error', listener: () => void): unknown;
  ping(): Promise<unknown>;
  disconnect(): void;
}

interface IoLibrary {
  readonly Redis: new (options: object) => IoClient;
  readonly Cluster: new (nodes: readonly object[], options?: object) => IoClient;
}

async function ioredis(topology: Topology, kind: ClientKind): Promise<Connected> {
  const { Redis, Cluster } = await load<IoLibrary>(IO, kind);
  const client =
    topology.kind === 'cluster' ? new Cluster(topology.ports.map(at)) : new Redis(ioTarget(topology));
  client.on('error', () => {});
  return { client, ping: () => client.ping(), end: async () => client.disconnect() };
}

/** By default, ioredis waits up to ten seconds before retrying a server that is loading its data. */
const LOADING_RETRY = { maxLoadingRetryTime: 500 };

function ioTarget(topology: Topology): object {
  if (topology.kind === 'sentinel')
    return { sentinels: topology.ports.map(at), name: topology.master, ...LOADING_RETRY };
  return { ...at(topology.ports[0] ?? 0), ...LOADING_RETRY };
}

async function glide({ kind, ports }: Topology): Promise<Connected> {
  const { GlideClient, GlideClusterClient, Logger } = await import('@valkey/valkey-glide');
  Logger.setLoggerConfig('off');
  const library = kind === 'cluster' ? GlideClusterClient : GlideClient;
  // Otherwise `createClient` rejects if the server is down at that moment.
  const client = await library.createClient({ addresses: ports.map(at), lazyConnect: true });
  return { client, ping: () => client.ping(), end: async () => client.close() };
}

const NODE: Libraries = {
  'node-redis 5': () => import('redis5'),
  'node-redis 6': () => import('redis'),
};

interface NodeClient {
  on(event: 'error', listener: () => void): unknown;
  connect(): Promise<unknown>;
  ping(): Promise<unknown>;
  destroy(): void;
}

interface NodeLibrary {
  createClient(options: object): NodeClient;
  createCluster(options: object): NodeClient;
  createSentinel(options: object): NodeClient;
}

async function nodeRedis(topology: Topology, kind: ClientKind): Promise<Connected> {
  if (kind === 'node-redis 3') return nodeRedis3(topology);
  const library = await load<NodeLibrary>(NODE, kind);
  const client = nodeClient(library, topology);
  client.on('error', () => {});
  await client.connect();
  return { client, ping: () => client.ping(), end: async () => client.destroy() };
}

function nodeClient(library: NodeLibrary, topology: Topology): NodeClient {
  if (topology.kind === 'cluster')
    return library.createCluster({ rootNodes: topology.ports.map((port) => ({ socket: at(port) })) });
  if (topology.kind === 'sentinel')
    return library.createSentinel({ name: topology.master, sentinelRootNodes: topology.ports.map(at) });
  return library.createClient({ socket: at(topology.ports[0] ?? 0) });
}

function nodeRedis3({ ports }: Topology): Connected {
  // It has no types to import.
  const require = createRequire(import.meta.url);
  const client = require('redis3').createClient(at(ports[0] ?? 0));
  client.on('error', () => {});
  return { client, ping: promisify(client.ping).bind(client), end: async () => client.end(true) };
}
