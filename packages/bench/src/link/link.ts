/** A simulated network between the clients and a server. */
import { Pool } from '../pool.ts';

export type Network = 'loopback' | 'lan';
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

export interface DelayProxy extends AsyncDisposable {
  /** Adds a route to the server on that port of 127.0.0.1. One call at a time. */
  portsTo(port: number): Promise<Link['ports']>;
}

/** Starts a proxy in a process of its own. */
export function startProxy(delayMs = DELAY_MS): DelayProxy {
  const proxy = new Pool<object, Route, number>('link/proxy-worker.js', [{}]);
  return {
    async portsTo(port) {
      const [lan] = await proxy.run({ port, delayMs });
      return { loopback: port, lan };
    },
    [Symbol.asyncDispose]: () => proxy[Symbol.asyncDispose](),
  };
}

/** Starts a proxy for the server on that port of 127.0.0.1. */
export async function startLink(port: number, delayMs = DELAY_MS): Promise<Link> {
  const proxy = startProxy(delayMs);
  return { ports: await proxy.portsTo(port), [Symbol.asyncDispose]: () => proxy[Symbol.asyncDispose]() };
}
