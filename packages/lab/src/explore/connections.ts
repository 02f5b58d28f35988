/** The connections to the lab's own server, whose data are deleted before every interleaving. */
import { Redis } from 'ioredis';
import type { Connections } from './scheduler.ts';

export interface OwnConnections extends Connections, Disposable {}

export function connections(port: number): OwnConnections {
  const named = new Map<string, Redis>();
  const open = () => {
    const redis = new Redis({ port, host: '127.0.0.1', enableReadyCheck: false });
    // Commands reject if the server is gone, so the event needs no handling.
    return redis.on('error', () => {});
  };
  const connection = (name: string) => {
    const known = named.get(name) ?? open();
    named.set(name, known);
    return known;
  };
  const own = open();
  return {
    own,
    of: connection,
    subscriberOf: (name) => connection(`${name}'s subscriptions`),
    [Symbol.dispose]() {
      for (const redis of [own, ...named.values()]) redis.disconnect();
    },
  };
}
