/** Factories for the supported clients, with typical options and complete cleanup. */

import Redis6 from 'ioredis';
import Redis5, { Cluster as Cluster5, type ClusterOptions } from 'ioredis5';
import Valkey from 'iovalkey';
import {
  createClient as create6,
  createCluster as createCluster6,
  createSentinel as createSentinel6,
} from 'redis';
import { createClient as create3 } from 'redis3';
import {
  createClient as create5,
  createCluster as createCluster5,
  createSentinel as createSentinel5,
} from 'redis5';
import { glide } from './glide.ts';

export interface Made {
  readonly client: object;
  end(): Promise<void>;
}

export interface Address {
  readonly port: number;
  readonly password?: string;
  /** The certificate to trust. Without it, TLS is off. */
  readonly ca?: string;
}

type Make = (address: Address, options?: object) => Promise<Made>;

/** What ioredis 5 and 6 and iovalkey have in common. */
interface IoLike {
  disconnect(): void;
  on(event: 'error', listener: () => void): unknown;
}

function io(Client: new (options: object) => IoLike): Make {
  return async ({ port, password, ca }, options) => {
    const tls = ca === undefined ? {} : { tls: { ca, servername: 'localhost' } };
    const client = new Client({ port, host: '127.0.0.1', ...(password && { password }), ...tls, ...options });
    client.on('error', () => {});
    return { client, end: async () => client.disconnect() };
  };
}

/** What node-redis 5 and 6 have in common. */
interface NodeLike {
  connect(): Promise<unknown>;
  destroy(): void;
  on(event: 'error', listener: () => void): unknown;
}

async function connected(client: NodeLike): Promise<Made> {
  client.on('error', () => {});
  await client.connect();
  return { client, end: async () => client.destroy() };
}

/**
 * node-redis builds a class with all of its commands whenever the options differ, as JSON, from the previous
 * ones. That takes longer than most tests, and does not depend on the socket, so this hides it from JSON.
 */
export function reusingClientClass<Socket extends object>(socket: Socket): Socket {
  return Object.defineProperty(socket, 'toJSON', { value: () => undefined });
}

function node(create: (options: object) => unknown): Make {
  return ({ port, password, ca }, options) => {
    const socket = reusingClientClass({
      port,
      host: '127.0.0.1',
      ...(ca !== undefined && { tls: true, ca, servername: 'localhost' }),
    });
    return connected(create({ socket, ...(password && { password }), ...options }) as NodeLike);
  };
}

const node3: Make = async ({ port, password, ca }, options) => {
  const tls = ca === undefined ? {} : { tls: { ca, servername: 'localhost' } };
  const client = create3({ port, host: '127.0.0.1', ...(password && { password }), ...tls, ...options });
  client.on('error', () => {});
  return { client, end: async () => client.end(true) };
};

/** A GLIDE client connects on creation. */
const viaGlide: Make = async ({ port, password, ca }, options) => {
  const client = await glide?.GlideClient.createClient({
    addresses: [{ host: ca === undefined ? '127.0.0.1' : 'localhost', port }],
    ...(password !== undefined && { credentials: { password } }),
    ...(ca !== undefined && {
      useTLS: true,
      advancedConfiguration: { tlsAdvancedConfiguration: { rootCertificates: ca } },
    }),
    ...options,
  });
  return { client: client as object, end: async () => client?.close() };
};

export const clients = {
  'ioredis 5': io(Redis5 as unknown as new (options: object) => IoLike),
  'ioredis 6': io(Redis6 as unknown as new (options: object) => IoLike),
  iovalkey: io(Valkey as unknown as new (options: object) => IoLike),
  'node-redis 3': node3,
  'node-redis 5': node(create5),
  'node-redis 6': node(create6),
  GLIDE: viaGlide,
} satisfies Record<string, Make>;

export type ClientName = keyof typeof clients;

if (glide === undefined) delete (clients as Partial<typeof clients>).GLIDE;

export const clusters: Record<string, (ports: readonly number[]) => Promise<Made>> = {
  'ioredis 5 Cluster': async (ports) => ioCluster(Cluster5 as never, ports),
  'ioredis 6 Cluster': async (ports) => ioCluster(Redis6.Cluster as never, ports),
  'node-redis 5 createCluster': (ports) =>
    connected(createCluster5({ rootNodes: rootNodes(ports) }) as never),
  'node-redis 6 createCluster': (ports) =>
    connected(createCluster6({ rootNodes: rootNodes(ports) }) as never),
  ...(glide && { 'GLIDE cluster': glideCluster }),
};

export async function glideCluster(ports: readonly number[], options: object = {}): Promise<Made> {
  const client = await glide?.GlideClusterClient.createClient({ addresses: hosts(ports), ...options });
  return { client: client as object, end: async () => client?.close() };
}

function ioCluster(
  Cluster: new (nodes: object[], options: ClusterOptions) => IoLike,
  ports: readonly number[],
): Made {
  const client = new Cluster(
    ports.map((port) => ({ port, host: '127.0.0.1' })),
    {},
  );
  client.on('error', () => {});
  return { client, end: async () => client.disconnect() };
}

function rootNodes(ports: readonly number[]): { url: string }[] {
  return ports.map((port) => ({ url: `redis://127.0.0.1:${port}` }));
}

export const sentinels: Record<string, (name: string, ports: readonly number[]) => Promise<Made>> = {
  'ioredis 5 with Sentinel': (name, ports) => ioSentinel(clients['ioredis 5'], name, ports),
  'ioredis 6 with Sentinel': (name, ports) => ioSentinel(clients['ioredis 6'], name, ports),
  'node-redis 5 createSentinel': (name, ports) =>
    connected(createSentinel5({ name, sentinelRootNodes: hosts(ports) }) as never),
  'node-redis 6 createSentinel': (name, ports) =>
    connected(createSentinel6({ name, sentinelRootNodes: hosts(ports) }) as never),
};

function ioSentinel(make: Make, name: string, ports: readonly number[]): Promise<Made> {
  return make({ port: 0 }, { name, sentinels: hosts(ports) });
}

function hosts(ports: readonly number[]): { host: string; port: number }[] {
  return ports.map((port) => ({ host: '127.0.0.1', port }));
}
