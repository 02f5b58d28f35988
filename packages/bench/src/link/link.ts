/** A simulated network between the clients and a server. */
import { Pool } from '../pool.ts';

export type Network = 'loopback' | 'lan';
export const NETWORKS: readonly Network[] = ['loopback', 'lan'];
export const NETWORK_LABELS: Readonly<Record<Network, string>> = {
  loopback: 'loopback',
  lan: '2 ms round trip',
};

/** The proxy and the server add the rest of the 2 ms. */
const DELAY_MS = 1.7;

export interface Route {
  readonly port: number;
  readonly delayMs: number;
}

export interface Link extends AsyncDisposable {
  readonly ports: Readonly<Record<Network, number>>;
}

/** Starts a proxy in a process of its own, for the server on that port of 127.0.0.1. */
export async function startLink(port: number, delayMs = DELAY_MS): Promise<Link> {
  const proxy = new Pool<object, Route, number>('link/proxy-worker.js', [{}]);
  const [lan] = await proxy.run({ port, delayMs });
  return { ports: { loopback: port, lan }, [Symbol.asyncDispose]: () => proxy[Symbol.asyncDispose]() };
}
