/**
 * The address and login for the duplicates of an ioredis or iovalkey client. The client reads its options again
 * for each connection, so a change moves it only when it reconnects. Its duplicates must not move earlier.
 */
import { pinOptions } from '../pinned-options.ts';

type Options = Readonly<Record<string, unknown>>;

/** Wrappers and mocks may lack any of these. */
interface Internals {
  readonly status?: string;
  readonly options?: Options;
  /** The state of one connection. The client replaces this object whenever it starts another. */
  readonly condition?: object | null;
  readonly connector?: { readonly sentinelIterator?: { readonly sentinels?: readonly object[] } };
}

const ADDRESS = ['host', 'port', 'path', 'name', 'role', 'sentinels', 'natMap', 'Connector'];
const TLS = ['tls', 'sentinelTLS', 'enableTLSForSentinelMode'];
const LOGIN = ['username', 'password', 'sentinelUsername', 'sentinelPassword'];

/** In these states, the client's next connection will use its current options. */
const BETWEEN_CONNECTIONS = ['wait', 'close', 'reconnecting'];

/** The pinned options of each connection, by its `condition`. */
const pins = new WeakMap<object, () => Options>();

/**
 * Returns the options that lead a duplicate to the client's server, with the client's login. The first call
 * during each of the client's connections pins the address for as long as that connection lasts.
 */
export function pinnedOptionsOf(client: object): Options {
  const { condition, status = '' } = client as Internals;
  const copy = () => copyOf(client);
  if (!condition || BETWEEN_CONNECTIONS.includes(status)) return copy();
  return pins.getOrInsertComputed(condition, () => pinOptions(copy, addressOf))();
}

function copyOf({ options, connector }: Internals): Options {
  if (options === undefined) return {};
  const copy = Object.fromEntries([...ADDRESS, ...TLS, ...LOGIN].map((name) => [name, options[name]]));
  for (const name of TLS) if (copy[name] && typeof copy[name] === 'object') copy[name] = { ...copy[name] };
  // The client has copied the user's list of Sentinels, and never reads that list again.
  const sentinels = connector?.sentinelIterator?.sentinels;
  return sentinels ? { ...copy, sentinels: sentinels.map((sentinel) => ({ ...sentinel })) } : copy;
}

/** Identifies the server that these options lead to. An address in `tls` overrides the other one. */
export function addressOf(options: object): string {
  const { host, port, path, name, role, sentinels, tls } = options as Options;
  const inTls = (tls ?? {}) as Options;
  const secure = [Boolean(tls), inTls.host, inTls.port, inTls.path, inTls.servername];
  return JSON.stringify([host, port, path, name, role, Boolean(sentinels), secure]);
}
