/**
 * The adapter for node-redis 2.8 and 3, and its subscriber connection (a `Link`). These versions have a
 * callback API, so they share no code with the later ones.
 */

import type { Client, Command } from '../client.ts';
import { checkedPrefix } from '../client-error.ts';
import { concealedArguments } from '../conceal.ts';
import type { Emitter } from '../drops.ts';
import type { Link, LinkEvents } from '../link.ts';
import { Subscriptions } from '../subscriptions.ts';

type Callback = (error: Error | null, reply?: unknown) => void;

/** A client of node-redis 3, which uses callbacks, and adds its `prefix` to the keys itself. */
export interface NodeRedis3Like extends Emitter {
  /** True once its owner has closed it permanently. */
  readonly closing: boolean;
  readonly ready?: boolean;
  readonly times_connected: number;
  readonly options: NodeRedis3Options;
  selected_db?: unknown;
  readonly stream: { destroy(): unknown };
  send_command(name: string, args: string[], callback: Callback): unknown;
  subscribe(channel: string, callback: Callback): unknown;
  unsubscribe(channel: string, callback: Callback): unknown;
  duplicate(override?: object): NodeRedis3Like;
  unref(): void;
  end(flush: boolean): unknown;
}

interface NodeRedis3Options {
  readonly prefix?: unknown;
  readonly host?: string | undefined;
  readonly port?: number | string | undefined;
  readonly path?: string | undefined;
  readonly tls?: unknown;
}

/**
 * Adapts a client of node-redis 2.8 or 3.
 * @example
 * import { fromNodeRedis3 } from 'holdfast';
 *
 * declare const client: Parameters<typeof fromNodeRedis3>[0]; // createClient()
 * const holdfast = new Holdfast(fromNodeRedis3(client), { prefix: 'lock' });
 */
export function fromNodeRedis3(client: NodeRedis3Like): Client {
  // With this option, the reply to a command with a concealed argument comes as Buffers.
  const { detect_buffers: detectsBuffers } = client.options as { detect_buffers?: boolean };
  const send = (command: Command) =>
    promised((callback) =>
      client.send_command(command.name, concealedArguments(command), (error, reply) =>
        callback(error, detectsBuffers ? asText(reply) : reply),
      ),
    );
  return {
    kind: 'node-redis 3',
    keyPrefix: checkedPrefix(client.options.prefix),
    cluster: false,
    endpoint: endpointOf(client.options),
    get state() {
      return client.closing ? 'closed' : 'usable';
    },
    get drops() {
      // A drop counts as soon as the connection is lost. If it counted at the reconnect, a command that has
      // only waited for the reconnect would look as if it might have been sent twice.
      const { connected = true } = client as { connected?: boolean };
      return Math.max(0, client.times_connected - (connected ? 1 : 0));
    },
    isDisconnected: () => client.ready === false && !client.closing,
    send,
    sendPair: (first, second) => [send(first), send(second)],
    deadConnectionRemedy: () =>
      client.ready
        ? 'node-redis 3 has no option for this; `client.stream.destroy()` makes it reconnect'
        : undefined,
    async openSubscriber(events) {
      const isDisconnected = () => client.ready === false;
      return new Subscriptions(
        { open: (_, link) => openNodeRedis3Link(client, link), isDisconnected },
        events,
      );
    },
    detach() {},
  };
}

function asText(reply: unknown): unknown {
  if (Array.isArray(reply)) return reply.map(asText);
  return Buffer.isBuffer(reply) ? reply.toString() : reply;
}

function promised(call: (callback: Callback) => unknown): Promise<unknown> {
  return new Promise((resolve, reject) => {
    call((error, reply) => (error ? reject(error) : resolve(reply)));
  });
}

/**
 * Turns off everything that reconnects, resends, checks or adds prefixes. All other options stay as the user
 * has set them.
 */
const ONE_SHOT = {
  prefix: undefined,
  db: undefined,
  retry_strategy: () => undefined,
  retry_unfulfilled_commands: false,
  disable_resubscribing: true,
  enable_offline_queue: true, // buffers commands until the client is connected
  no_ready_check: true,
  return_buffers: false,
  detect_buffers: false,
};

interface Internals {
  readonly options: { readonly tls?: unknown; readonly stream?: unknown };
  readonly connection_options?: Readonly<Record<string, unknown>>;
  readonly auth_user?: string;
  readonly auth_pass?: string;
}

/**
 * The address and login with which the client itself reconnects. It has copied them from its `options`, which
 * `duplicate` would read again, and whose `tls` is still the user's object.
 * @throws for a client on a stream of the user's, which a duplicate would share
 */
function targetOf({ options, connection_options: socket, auth_user, auth_pass }: Internals): object {
  if (options.stream) throw new Error('the client was given a `stream`, so its address is unknown');
  if (socket === undefined) return {}; // a wrapper, whose `duplicate` has to know the address
  const { host, port, path, family, ...tls } = socket;
  const address = { host, port, path, family: family === 6 ? 'IPv6' : 'IPv4', tls: options.tls && tls };
  return { ...address, auth_user, auth_pass, user: undefined, password: undefined };
}

function openNodeRedis3Link(template: NodeRedis3Like, events: LinkEvents): Link {
  const redis = template.duplicate({ ...targetOf(template), ...ONE_SHOT });
  // Channels do not belong to a database, and the user may not be allowed to SELECT.
  redis.selected_db = undefined;
  redis.unref();
  const ready = new Promise<void>((resolve, reject) => {
    const lost = (error: Error) => {
      reject(error);
      events.lost(error);
    };
    redis.on('ready', resolve);
    redis.on('error', lost); // without a listener, a lost connection would end the process
    redis.on('end', () => lost(new Error('the connection was closed')));
  });
  redis.on('message', events.message);
  return {
    ready,
    subscribe: (channel) => promised((callback) => redis.subscribe(channel, callback)),
    unsubscribe: (channel) => promised((callback) => redis.unsubscribe(channel, callback)),
    ping: () => promised((callback) => redis.send_command('ping', [], callback)),
    destroy() {
      redis.end(true);
      redis.stream.destroy();
    },
  };
}

function endpointOf({ host, port, path, tls }: NodeRedis3Options): Client['endpoint'] {
  return path ? undefined : { host: host ?? 'localhost', port: Number(port ?? 6379), tls: Boolean(tls) };
}
