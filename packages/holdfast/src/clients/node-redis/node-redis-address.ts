/**
 * The address and login for the duplicates of a client of node-redis 4 or later. Its `options` are not enough:
 * it keeps the user's `socket` object, and writes the address of `url` into it. An object that several clients
 * share therefore has the address of the last one.
 */
import { pinOptions } from '../pinned-options.ts';
import { takeMove, watchMoves } from './maintenance-moves.ts';

interface SocketOptions {
  readonly host?: string | undefined;
  readonly port?: number | undefined;
  readonly path?: string | undefined;
  readonly tls?: boolean | undefined;
}

interface Login {
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly credentialsProvider?: object | undefined;
}

interface Options extends Login {
  readonly url?: string | undefined;
  readonly socket?: SocketOptions | undefined;
}

interface Internals {
  readonly options?: Options | undefined;
  /** The real client behind a proxy such as that of `withTypeMapping`. */
  readonly _self?: object;
  /** From version 5.12 on: `host:port/database-random`, with the address that the client was created for. */
  readonly _clientId?: string;
}

/** Where a client connects to, and how it logs in. */
export interface Target {
  readonly socket: SocketOptions;
  readonly login: Login;
  /** Why `socket` or `login` may be those of another server. If it is set, no connection may be opened. */
  readonly doubt?: string | undefined;
}

interface Pin {
  readonly options: () => Options;
  /** The host and port that the client is known to use, whatever its options say. */
  readonly known?: SocketOptions | undefined;
}

const DEFAULT_PORT = 6379;
export const SHARED_REMEDY = 'give each client its own options and `socket` object';

const pins = new WeakMap<object, Pin>();

/** Returns the client's target. The first call for a client pins its address. */
export function targetOf(client: object): Target {
  const { _self: self = client, _clientId: id, options: current } = client as Internals;
  if (current === undefined && !('options' in client))
    return { socket: {}, login: {}, doubt: 'the client hides its address; let its wrapper expose `options`' };
  if (id !== undefined && !pins.has(self)) watchMoves(self, id);
  if (id !== undefined && takeMove(id)) followOptions(client);
  const pin = pins.getOrInsertComputed(self, () => ({ options: pinned(client), known: addressInId(id) }));
  const options = pin.options();
  return { ...locate(options, pin.known), login: loginOf(options, current) };
}

/** Pins the client to the address in its current options, after the client itself has moved there. */
export function followOptions(client: object): void {
  pins.set((client as Internals)._self ?? client, { options: pinned(client) });
}

function pinned(client: Internals): () => Options {
  const copy = () => ({ ...client.options, socket: { ...client.options?.socket } });
  return pinOptions<Options>(copy, (options) => {
    const { host, port, path, tls } = locate(options).socket;
    return JSON.stringify([options.url, host, port, path, tls]);
  });
}

/** The `host:port` that the client was created for; the same text for all clients that do not tell. */
export function createdFor(client: object): string {
  const { host, port } = addressInId((client as Internals)._clientId) ?? {};
  return `${host}:${port}`;
}

/** Returns `undefined` for an id that was truncated because of a very long host name. */
function addressInId(id = ''): SocketOptions | undefined {
  const [, host, port] = /^(.*):(\d+|unknown)\/\w+-[\da-f]{8}$/.exec(id) ?? [];
  if (host === undefined) return undefined;
  return { host: host === 'unknown' ? undefined : host, port: port === 'unknown' ? undefined : Number(port) };
}

/** Undoes what the URLs of other clients have written into `socket`. */
function locate(options: Options, known?: SocketOptions): Omit<Target, 'login'> {
  const { url, socket = {} } = options;
  const [, unixPath] = /^unix:\/\/[^/]*([^?#]+)/.exec(url ?? '') ?? [];
  if (unixPath !== undefined) return { socket: { ...socket, path: decodeURIComponent(unixPath) } };
  const parsed = URL.parse(url ?? '');
  if (parsed === null) return { socket: { ...socket, ...known } };
  const host = parsed.hostname.replace(/^\[|\]$/g, '');
  const port = parsed.port === '' ? undefined : Number(parsed.port);
  // A `path` overrides the URL, and even a `path` of `undefined` changes how node-redis connects.
  const { path: _, ...tcp } = socket;
  const own = {
    ...(isAddedLater(socket, 'path') ? tcp : socket),
    ...(parsed.protocol === 'rediss:' && { tls: true }),
    ...(known ?? { host, port: port ?? socket.port }),
  };
  return { socket: own, doubt: doubtAbout(options, { host, port }, known) };
}

function doubtAbout(options: Options, inUrl: SocketOptions, known?: SocketOptions): string | undefined {
  const { socket = {}, password, credentialsProvider } = options;
  if (known === undefined) {
    const mayBeForeign = socket.port !== DEFAULT_PORT && isAddedLater(socket, 'port');
    return inUrl.port === undefined && mayBeForeign
      ? `the client's port is unknown; ${SHARED_REMEDY}`
      : undefined;
  }
  const isOwnUrl = inUrl.host === known.host && (inUrl.port ?? known.port) === known.port;
  const hasLogin = Boolean(password || credentialsProvider);
  return !isOwnUrl && hasLogin
    ? `the client's options are now those of another server; ${SHARED_REMEDY}`
    : undefined;
}

/**
 * Whether this property was added to `socket` after a URL had written `host` and `tls` into it. The order of
 * the keys shows that. Version 4 writes `tls` only if it is true.
 */
function isAddedLater(socket: SocketOptions, name: keyof SocketOptions): boolean {
  const keys = Object.keys(socket);
  return keys.indexOf(name) > Math.max(keys.indexOf('host'), keys.indexOf('tls'));
}

/**
 * For a `username` and `password`, node-redis makes a provider that reads them from the current options. That
 * provider is left out if they are no longer the pinned ones, and the duplicate then makes its own.
 */
function loginOf({ username, password, credentialsProvider }: Options, current: Options = {}): Login {
  const isReplaced =
    (username || password) && (username !== current.username || password !== current.password);
  return { username, password, credentialsProvider: isReplaced ? undefined : credentialsProvider };
}
