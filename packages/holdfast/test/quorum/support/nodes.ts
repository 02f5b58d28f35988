/** N independent servers, and peers that can reach them through fault-injecting proxies. */
import {
  eventually,
  type RedisProcess,
  type ServerOptions,
  startProxy,
  startServers,
  type TcpProxy,
} from '../../../../testkit/src/index.ts';
import { Holdfast, type HoldfastOptions } from '../../../src/index.ts';
import { type Address, type ClientName, clients } from '../../suites/clients.ts';
import { PATIENT } from '../../suites/timeouts.ts';

let names = 0;
/** A lock's name that no other test of the file uses. */
export const freshName = (what = 'lock') => `${what}:${++names}`;
export const fenceKey = (name: string) => `holdfast:{${name}}:fence:`;
export const queueKey = (name: string) => `holdfast:{${name}}:queue:`;

/** One "process" of the tests. */
export interface Peer extends AsyncDisposable {
  readonly holdfast: Holdfast;
  /** One for each node; empty for direct connections. */
  readonly proxies: readonly TcpProxy[];
  /** Closes its client of that node, for good. */
  leave(node: number): Promise<void>;
  /**
   * Resolves when every node has run the commands in flight and those that their replies cause. A call itself
   * waits for a majority only.
   */
  drain(): Promise<void>;
}

export interface PeerOptions extends Partial<HoldfastOptions> {
  readonly kind?: ClientName;
  /** Further options for ioredis. */
  readonly client?: object;
  /** Further socket options for node-redis. */
  readonly socket?: object;
}

/** Makes ioredis reconnect quickly, as node-redis does by default. */
const RECONNECT = { retryStrategy: () => 20 };

/**
 * The longest chain of background commands: a renewal, a top-up and its release, each sent again after
 * NOSCRIPT.
 */
const DRAIN_ROUND_TRIPS = 6;

/** Opens an instance on these servers, in this order. */
export async function openQuorum(
  addresses: readonly Address[],
  { kind = 'ioredis 6', client: more, socket, ...options }: PeerOptions = {},
): Promise<Peer> {
  const optionsFor = ({ port }: Address) =>
    kind.startsWith('node')
      ? socket && { socket: { host: '127.0.0.1', port, ...socket } }
      : { ...RECONNECT, ...more };
  const made = await Promise.all(addresses.map((address) => clients[kind](address, optionsFor(address))));
  const holdfast = new Holdfast(
    made.map(({ client }) => client),
    { prefix: false, ...PATIENT, ...options },
  );
  return {
    holdfast,
    proxies: [],
    leave: async (node) => made[node]?.end(),
    async drain() {
      for (let i = 0; i < DRAIN_ROUND_TRIPS; i++) {
        await new Promise(setImmediate);
        await Promise.all(made.map(({ client }) => (client as { ping(): Promise<unknown> }).ping()));
      }
    },
    async [Symbol.asyncDispose]() {
      await holdfast.close();
      await Promise.all(made.map(({ end }) => end()));
    },
  };
}

export class Nodes implements AsyncDisposable {
  constructor(readonly servers: readonly RedisProcess[]) {}

  static async start(count = 3, options: ServerOptions = {}): Promise<Nodes> {
    return new Nodes(await startServers(count, options));
  }

  get ports(): number[] {
    return this.servers.map(({ port }) => port);
  }

  server(index: number): RedisProcess {
    const server = this.servers[index];
    if (server === undefined) throw new RangeError(`there is no node ${index}`);
    return server;
  }

  /** Connects directly. */
  async open(options?: PeerOptions): Promise<Peer> {
    return this.#warmUp(await openQuorum(this.servers, options));
  }

  /** Connects through one proxy per node. */
  async openFar(options?: PeerOptions): Promise<Peer> {
    const proxies = await Promise.all(this.servers.map((server) => startProxy(server)));
    const peer = await this.#warmUp(await openQuorum(proxies, options));
    return {
      ...peer,
      proxies,
      async [Symbol.asyncDispose]() {
        await peer[Symbol.asyncDispose]();
        await Promise.all(proxies.map((proxy) => proxy.shutdown()));
      },
    };
  }

  /** The value of the lock's key at each node. */
  values(name: string): Promise<unknown[]> {
    return this.each('GET', name);
  }

  /** The queue length at each node. */
  queues(name: string): Promise<unknown[]> {
    return this.each('ZCARD', queueKey(name));
  }

  each(...command: string[]): Promise<unknown[]> {
    return Promise.all(this.servers.map((server) => server.command(...(command as [string]))));
  }

  /** Waits until no node has the key or a waiter. Times out long before any lease would expire. */
  async nothingLeft(name: string, withinMs = 4_000): Promise<void> {
    const left = async () => [...(await this.values(name)), ...(await this.queues(name))];
    const nothing = async () => {
      const found = await left();
      if (found.some(Boolean)) throw new Error(`there is ${found}`);
      return true;
    };
    await eventually(nothing, { withinMs, everyMs: 10, what: `nothing is left of ${name}` });
  }

  /** Uses a lock until every node, not just a majority, has served the peer. */
  async #warmUp(peer: Peer): Promise<Peer> {
    peer.holdfast.on('warning', () => {});
    const name = freshName('introduction');
    const known = async () => {
      await peer.holdfast.lock(name).use(() => {});
      return (await this.each('EXISTS', fenceKey(name))).every(Boolean);
    };
    await eventually(known, { what: 'all nodes are known' });
    await peer.drain();
    return peer;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.servers.map((server) => server.shutdown()));
  }
}
