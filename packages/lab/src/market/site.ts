/** The market's server, and the simulated network in front of it. */
import { type DelayProxy, delayFor, startProxy } from '@holdfast/bench/link';
import { startServer } from '@holdfast/testkit';
import { Redis } from 'ioredis';

export interface Site extends AsyncDisposable {
  /** For example "Redis 7.0.15". */
  readonly label: string;
  /** A direct connection, for opening and auditing the market. */
  readonly redis: Redis;
  readonly ports: Awaited<ReturnType<DelayProxy['portsTo']>>;
  /** The CPU time that the proxy has used so far. */
  proxyUs(): Promise<number>;
}

/** @param roundTripMs through `ports.lan` */
export async function openSite(roundTripMs: number): Promise<Site> {
  const server = await startServer();
  const proxy = startProxy(delayFor(roundTripMs));
  const redis = new Redis({ host: '127.0.0.1', port: server.port });
  const close = async () => {
    redis.disconnect();
    await proxy[Symbol.asyncDispose]();
    await server.shutdown();
  };
  try {
    const ports = await proxy.portsTo(server.port);
    return { label: server.binary.label, redis, ports, proxyUs: proxy.cpuUs, [Symbol.asyncDispose]: close };
  } catch (error) {
    await close();
    throw error;
  }
}
