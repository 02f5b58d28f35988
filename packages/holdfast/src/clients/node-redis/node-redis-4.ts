/**
 * The adapter for node-redis 4. It wraps the client's duplicates to look like those of version 5, so that
 * `node-redis-link.ts` can use them as subscriber connections.
 */

import type { Client, Command } from '../client.ts';
import { countDrops, type DropWatch, type Emitter, shareWatch } from '../drops.ts';
import { Subscriptions } from '../subscriptions.ts';
import { watchTlsErrors } from '../tls-errors.ts';
import { endpointOf, replaceRemedy, wireCommand } from './node-redis.ts';
import { followOptions, targetOf } from './node-redis-address.ts';
import { type NodeRedisConnection, oneShot, openNodeRedisLink } from './node-redis-link.ts';

interface Sending {
  sendCommand(args: string[]): Promise<unknown>;
}

/** A client of node-redis 4, from `createClient`. */
export interface NodeRedis4Like extends Emitter, Sending {
  readonly isOpen: boolean;
  /** Missing in early versions. */
  readonly isReady?: boolean;
  readonly options?:
    | { readonly socket?: object | undefined; readonly legacyMode?: boolean | undefined }
    | undefined;
  /** The promise API of a client in legacy (callback) mode. Throws in any other mode. */
  readonly v4: object;
  duplicate(overrides?: object): object;
}

/**
 * Adapts a client of node-redis 4, also in legacy mode. Its cluster client is not supported.
 * @example
 * import { fromNodeRedis4 } from 'holdfast';
 *
 * declare const client: Parameters<typeof fromNodeRedis4>[0]; // await createClient().connect()
 * const holdfast = new Holdfast(fromNodeRedis4(client), { prefix: 'lock' });
 */
export function fromNodeRedis4(client: NodeRedis4Like): Client {
  const sending = client.options?.legacyMode ? (client.v4 as Sending) : client;
  const send = (command: Command) => sending.sendCommand(wireCommand(command, ''));
  const template = {
    duplicate(overrides: { socket?: object }) {
      // Early versions accept only a function here, and stop reconnecting when it returns an error.
      const socket = { ...overrides.socket, reconnectStrategy: () => new Error('the connection was closed') };
      return asConnection(client.duplicate({ ...overrides, socket, legacyMode: false }));
    },
  };
  const endpoint = endpointOf(client);
  const drops = shareWatch(client, () => watchConnection(client));
  const isDisconnected = () => client.isReady === false && client.isOpen;
  // Set once the client has been seen open. `isOpen` alone cannot tell a closed client from a new one.
  let wasOpen = client.isOpen;
  return {
    kind: 'node-redis 4',
    keyPrefix: '',
    cluster: false,
    endpoint,
    get state() {
      if (client.isOpen) wasOpen = true;
      return client.isOpen ? 'usable' : wasOpen ? 'closed' : 'not connected';
    },
    get drops() {
      return drops.count();
    },
    isDisconnected,
    send,
    sendPair: (first, second) => [send(first), send(second)],
    tlsError: endpoint?.tls ? watchTlsErrors(client) : undefined,
    deadConnectionRemedy: () => (client.isReady ? replaceRemedy('disconnect') : undefined),
    async openSubscriber(events) {
      const open = openNodeRedisLink(() => oneShot(template, targetOf(client)));
      return new Subscriptions({ open: (_, link) => open(link), isDisconnected }, events);
    },
    detach: () => drops.detach(),
  };
}

/** Unlike later versions, this one reads its `socket` options again for each connection. */
function watchConnection(client: NodeRedis4Like): DropWatch {
  const drops = countDrops(client, 'reconnecting');
  const follow = () => followOptions(client);
  client.on('connect', follow);
  return {
    count: drops.count,
    detach() {
      client.off('connect', follow);
      drops.detach();
    },
  };
}

/** Adds the methods that later versions have. */
function asConnection(made: object): NodeRedisConnection {
  const connection = made as NodeRedisConnection & { disconnect(): Promise<void> };
  const disconnect = () => void connection.disconnect().catch(() => {});
  const unref = () => {};
  const destroy = () => {
    disconnect();
    // After a socket error, early versions reconnect once even if they have been disconnected.
    connection.on('ready', disconnect);
  };
  connection.unref ??= unref;
  connection.destroy = destroy;
  return connection;
}
