/** Parses server URLs. Every part of one is either used or refused. */
import { type Failure, usage } from '../format/failure.ts';
import { registerSecret } from '../format/redact.ts';
import { findPlaceholder, normalizeScheme, trimUrl } from './normalize.ts';

interface HostPort {
  readonly host: string;
  readonly port: number;
}

interface Credentials {
  readonly username: string | undefined;
  readonly password: string | undefined;
}

export interface Address extends Credentials {
  readonly kind: 'server' | 'socket' | 'sentinel' | 'cluster';
  /** The address for messages, without the password. */
  readonly display: string;
  /** Where the URL comes from, e.g. `source REDIS_URL`. */
  readonly source: string;
  readonly tls: boolean;
  readonly hosts: readonly HostPort[];
  readonly db: number;
  /** The IP version to which a host name is resolved, or 0 for either. */
  readonly family: number;
  /** The path of a unix socket. */
  readonly path: string | undefined;
  /** The Sentinel master name. */
  readonly master: string | undefined;
}

const URL_FORMS =
  'redis://[USER:PASSWORD@]HOST[:PORT][/DB], rediss://… (TLS), unix:///PATH[?db=N], redis-sentinel://HOST:PORT,HOST:PORT/MASTER[/DB], redis-cluster://HOST:PORT,HOST:PORT (rediss-sentinel, rediss-cluster: TLS)';

const KNOWN = /^(rediss?|unix|rediss?-sentinel|rediss?-cluster)$/;

/** @throws Failure naming the problem and the URL's source, with the password redacted */
export function parseAddress(input: string, source: string): Address {
  const url = trimUrl(input);
  const invalid = (reason: string) => invalidUrl(url, source, reason);
  const [scheme, rest] = schemeOf(url, invalid);
  const at = rest.lastIndexOf('@');
  const login = at < 0 ? ANONYMOUS : parseCredentials(rest.slice(0, at), invalid);
  const location = rest.slice(at + 1);
  if (/[?&]password=/i.test(location)) throw invalid('the password must come before the @');
  const placeholder = findPlaceholder(location);
  if (placeholder !== undefined) throw invalid(`unexpanded placeholder ${placeholder}`);
  const common = { ...login, display: `${scheme}://${location}`, source, tls: scheme.startsWith('rediss') };
  return scheme === 'unix' ? socket(common, location, invalid) : parseTcp(common, scheme, location, invalid);
}

type Invalid = (reason: string) => Failure;
type Common = Credentials & Pick<Address, 'display' | 'source' | 'tls'>;

function schemeOf(url: string, invalid: Invalid): [scheme: string, rest: string] {
  const [, word, rest = ''] = /^([a-z][a-z+-]*):\/\/(.*)$/is.exec(url) ?? [];
  if (word !== undefined) {
    const scheme = normalizeScheme(word);
    if (KNOWN.test(scheme)) return [scheme, rest];
    throw invalid(`unsupported scheme ${word}://; expected ${URL_FORMS}`);
  }
  if (/^\/[^/]/.test(url)) return ['unix', url];
  // An address without a scheme, as ioredis accepts it. If anything follows the port, ioredis would take it
  // for the path of a socket.
  if (/^(localhost|[\w-]+(\.[\w-]+)+|[\w.-]+:\d+|\[[\da-f:.]+\](:\d+)?)$/i.test(url)) return ['redis', url];
  throw invalid(`missing scheme, such as redis://; expected ${URL_FORMS}`);
}

function parseTcp(common: Common, scheme: string, location: string, invalid: Invalid): Address {
  if (location.includes('#')) throw invalid('unexpected text after #; remove it');
  const [target, query] = splitQuery(location);
  const [hostList = '', ...path] = target.split('/');
  const isSentinel = scheme.endsWith('sentinel');
  const hosts = hostList.split(',').map((one) => parseHostPort(one, isSentinel ? 26_379 : 6_379, invalid));
  if (hosts.length > 1 && !/-/.test(scheme))
    throw invalid('multiple hosts require redis-sentinel://, redis-cluster:// or --quorum');
  const master = isSentinel ? decoded(path.shift() ?? '', invalid) : undefined;
  if (master === '') throw invalid('missing master name; expected redis-sentinel://HOST:PORT/MASTER');
  if (path.length > 1) throw invalid('unexpected path after the database number');
  const db = parseDb(path[0], invalid);
  const isCluster = scheme.endsWith('cluster');
  if (isCluster && db > 0) throw invalid('Redis Cluster supports only database 0');
  const kind = isSentinel ? 'sentinel' : isCluster ? 'cluster' : 'server';
  const family = kind === 'server' ? Number(/^[46]$/.exec(query.get('family') ?? '') ?? 0) : 0;
  return checkQuery({ ...common, kind, hosts, db, family, path: undefined, master }, query, invalid);
}

function splitQuery(location: string): [target: string, query: URLSearchParams] {
  const [target = '', ...query] = location.split('?');
  return [target, new URLSearchParams(query.join('?'))];
}

/**
 * Accepts only parameters that agree with the address as it will be used. Clients differ in which ones they
 * read, so with any other, two programs with the same URL could use different locks, or no TLS.
 */
function checkQuery(address: Address, query: URLSearchParams, invalid: Invalid): Address {
  const used = new Map(Object.entries({ db: address.db, family: address.family, ssl: address.tls }));
  for (const [key, value] of query) {
    if (used.has(key) && value.toLowerCase() === String(used.get(key))) continue;
    if (key === 'db' && address.kind !== 'socket')
      throw invalid(`some clients ignore ?db=${value}; put /${value} after the host instead`);
    if (/^(ssl|tls)$/i.test(key))
      throw invalid(`some clients ignore ?${key}=; remove it, and use rediss:// for TLS`);
    // Any other text may be a part of a password.
    throw invalid(`unsupported parameter${/^[a-z_]+$/i.test(key) && value ? ` ?${key}=` : ''}; remove it`);
  }
  return address;
}

const ANONYMOUS: Credentials = { username: undefined, password: undefined };

function parseCredentials(text: string, invalid: Invalid): Credentials {
  const colon = text.indexOf(':');
  const [user, secret] = colon < 0 ? [text, undefined] : [text.slice(0, colon), text.slice(colon + 1)];
  registerSecret(secret);
  const password = secret && decoded(secret, invalid);
  registerSecret(password);
  if (password !== undefined && findPlaceholder(password) === password)
    throw invalid('the password is an unexpanded placeholder');
  return { username: decoded(user, invalid) || undefined, password: password || undefined };
}

function decoded(text: string, invalid: Invalid): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw invalid('encode % as %25 in the username, password and path');
  }
}

function socket(common: Common, location: string, invalid: Invalid): Address {
  const [path, query] = splitQuery(location);
  if (!path.startsWith('/')) throw invalid('the socket path must be absolute, as in unix:///run/redis.sock');
  if (query.has('database')) throw invalid('use ?db=N to select the database of a socket');
  const db = parseDb(query.get('db') ?? undefined, invalid);
  const place = { kind: 'socket', path: decoded(path, invalid), hosts: [], master: undefined } as const;
  return checkQuery({ ...common, ...place, db, family: 0 }, query, invalid);
}

function parseHostPort(text: string, defaultPort: number, invalid: Invalid): HostPort {
  // In a list of hosts, a setting such as `ssl=true` would pass for one that is down.
  if (text.includes('=')) throw invalid('unexpected setting among the hosts; remove it');
  const [, host, port] = /^(\[[\da-fA-F:.]+\]|[^:[\]\s]+)(?::(\d{0,5}))?$/.exec(text) ?? [];
  if (host === undefined)
    throw invalid(/^[^:]+:/.test(text) ? 'invalid port; a password must come before the @' : 'missing host');
  const number = Number(port || defaultPort);
  if (number < 1 || number > 65_535) throw invalid('the port must be between 1 and 65535');
  return { host: host.replace(/^\[|\]$/g, ''), port: number };
}

function parseDb(text: string | undefined, invalid: Invalid): number {
  if (text === undefined || text === '') return 0;
  if (!/^\d{1,5}$/.test(text)) throw invalid('the database must be a number, as in /2');
  return Number(text);
}

/** Any part of a malformed URL may be the password, so show only what looks like a scheme, host and port. */
function invalidUrl(url: string, source: string, reason: string): Failure {
  const [, scheme = '', rest = ''] = /^(\w[\w+-]*:\/\/)?(.*)$/s.exec(url) ?? [];
  const login = rest.lastIndexOf('@') + 1;
  const [host = ''] = /^(?:\[[\da-f:.]+\]|[\w.-]*)(?::\d+(?!\w))?/i.exec(rest.slice(login)) ?? [];
  const display = `${scheme}${login > 0 ? '***@' : ''}${host}${login + host.length < rest.length ? '***' : ''}`;
  return usage(`invalid server URL ${display || '""'} (${source}): ${reason}`);
}
