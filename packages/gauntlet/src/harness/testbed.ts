/** The servers of a run, and the proxies through which the workers reach them. */
import {
  type Cluster,
  type RedisProcess,
  type SentinelGroup,
  type ServerOptions,
  startProxy,
  startServers,
  type TcpProxy,
} from '@holdfast/testkit';
import type { Topology } from '../topology.ts';
import { startJitter } from './jitter.ts';

export interface Testbed extends AsyncDisposable {
  readonly servers: readonly RedisProcess[];
  /** The proxies of each worker; empty for a worker that connects directly. */
  readonly proxies: readonly (readonly TcpProxy[])[];
  topologyOf(worker: number): Topology;
  /** The server addresses without proxies, for the leak check. */
  readonly direct: Topology;
  /**
   * Set if other programs are connected to the servers and subscribe there, too: Sentinels, or the nodes of a
   * cluster.
   */
  readonly shared?: true;
}

export interface TestbedOptions extends ServerOptions {
  /** The number of independent servers. More than one makes a quorum. */
  readonly nodes?: number;
  /** How many workers connect through their own proxies. */
  readonly proxiedWorkers?: number;
  /** The delay that these proxies add. */
  readonly roundTripMs?: number;
  /** The most that they add to it at random, in each direction. */
  readonly jitterMs?: number;
}

/** One server, or a quorum of independent ones. */
export async function startTestbed({
  nodes = 1,
  proxiedWorkers = 0,
  roundTripMs = 0,
  jitterMs = 0,
  ...options
}: TestbedOptions = {}): Promise<Testbed> {
  const servers = await startServers(nodes, options);
  const startProxies = () => Promise.all(servers.map(({ port }) => startProxy({ port })));
  const proxies = await Promise.all(Array.from({ length: proxiedWorkers }, startProxies));
  for (const proxy of proxies.flat()) proxy.delay({ upMs: roundTripMs / 2, downMs: roundTripMs / 2 });
  const jitter = jitterMs > 0 ? startJitter(proxies.flat(), { roundTripMs, jitterMs }) : undefined;
  return {
    servers,
    proxies,
    direct: topologyAt(servers),
    topologyOf: (worker) => topologyAt(proxies[worker] ?? servers),
    async [Symbol.asyncDispose]() {
      jitter?.[Symbol.dispose]();
      await Promise.all(proxies.flat().map((proxy) => proxy.shutdown()));
      await Promise.all(servers.map((server) => server.shutdown()));
    },
  };
}

export function sentinelTestbed(group: SentinelGroup): Testbed {
  const topology = { kind: 'sentinel', ports: group.sentinelPorts, master: group.masterName } as const;
  return sharedTestbed(topology, group.servers, group);
}

export function clusterTestbed(cluster: Cluster): Testbed {
  const servers = cluster.nodes.map(({ server }) => server);
  return sharedTestbed({ kind: 'cluster', ports: servers.map(({ port }) => port) }, servers, cluster);
}

function sharedTestbed(topology: Topology, servers: readonly RedisProcess[], all: AsyncDisposable): Testbed {
  const dispose = () => all[Symbol.asyncDispose]();
  return {
    servers,
    proxies: [],
    direct: topology,
    topologyOf: () => topology,
    shared: true,
    [Symbol.asyncDispose]: dispose,
  };
}

export function topologyAt(all: readonly { readonly port: number }[]): Topology {
  const [first, ...others] = all.map(({ port }) => port);
  if (first === undefined) throw new RangeError('at least one server is required');
  return others.length === 0
    ? { kind: 'single', ports: [first] }
    : { kind: 'quorum', ports: [first, ...others] };
}
