/** A simulated network between the clients and a server. */
import { Pool } from '../pool.ts';

export type Network = 'loopback' | 'lan';
export const NETWORK_LABELS: Readonly<Record<Network, string>> = {
  loopback: 'loopback',
  lan: '2 ms round trip',
};

/** What the proxy and the server add to a round trip. */
const OVERHEAD_MS = 0.3;

/** The delay that makes a round trip take about this long. */
export const delayFor = (roundTripMs: number): number => Math.max(0, roundTripMs - OVERHEAD_MS);

const DELAY_MS = delayFor(2);

/** Each chunk of data takes a random time between these bounds, in each direction. */
export interface UnevenDelay {
  readonly minMs: number;
  readonly maxMs: number;
}

/** A number is a fixed delay for the whole round trip, in ms. */
export type Delay = number | UnevenDelay;

/** Asks for the proxy's CPU time if it has no route. */
export interface Job {
  readonly route?: Route;
}

export interface Route {
  readonly port: number;
  readonly delay: Delay;
}

export interface Link extends AsyncDisposable {
  readonly ports: Readonly<Record<Network, number>>;
}

export interface DelayProxy extends AsyncDisposable {
  /** Adds a route to the server on that port of 127.0.0.1. One call at a time. */
  portsTo(port: number): Promise<Link['ports']>;
  /** The CPU time that the proxy has used so far. */
  cpuUs(): Promise<number>;
}

/** Starts a proxy in a process of its own. */
export function startProxy(delay: Delay = DELAY_MS): DelayProxy {
  const proxy = new Pool<object, Job, number>('link/proxy-worker.js', [{}]);
  return {
    async portsTo(port) {
      const [lan] = await proxy.run({ route: { port, delay } });
      return { loopback: port, lan };
    },
    cpuUs: async () => (await proxy.run({}))[0],
    [Symbol.asyncDispose]: () => proxy[Symbol.asyncDispose](),
  };
}

/** Starts a proxy for the server on that port of 127.0.0.1. */
export async function startLink(port: number, delay?: Delay): Promise<Link> {
  const proxy = startProxy(delay);
  return { ports: await proxy.portsTo(port), [Symbol.asyncDispose]: () => proxy[Symbol.asyncDispose]() };
}
