/** Parses server URLs. */
import { type Failure, usage } from '../say/failure.ts';
import { keepSecret } from '../say/redact.ts';
import { bare, inOurSpelling, placeholderIn } from './typed.ts';

interface Address {
  readonly host: string;
  readonly port: number;
}

interface Login {
  readonly username: string | undefined;
  readonly password: string | undefined;
}

export interface Place extends Login {
  readonly kind: 'server' | 'socket' | 'sentinel' | 'cluster';
  /** The address for messages, without the password. */
  readonly shown: string;
  /** Where the URL comes from, e.g. `from REDIS_URL`. */
  readonly from: string;
  readonly tls: boolean;
  readonly addresses: readonly Address[];
  readonly db: number;
  /** The path of a unix socket. */
  readonly path: string | undefined;
  /** The Sentinel master name. */
  readonly master: string | undefined;
}

const URL_FORMS =
  'redis://[USER:PASSWORD@]HOST[:PORT][/DB], rediss://… (TLS), unix:///PATH[?db=N], redis-sentinel://HOST:PORT,HOST:PORT/MASTER[/DB], redis-cluster://HOST:PORT,HOST:PORT (rediss-sentinel, rediss-cluster: TLS)';

const KNOWN = /^(rediss?|unix|rediss?-sentinel|rediss?-cluster)$/;

/** @throws Failure naming the problem and the URL's source, with the password redacted */
export function parsePlace(typed: string, from: string): Place {
  const url = bare(typed);
  const wrong = (why: string) => noAddress(url, from, why);
  const [scheme, rest] = schemeOf(url, wrong);
  const at = rest.lastIndexOf('@');
  const login = at < 0 ? NOBODY : parseLogin(rest.slice(0, at), wrong);
  const where = rest.slice(at + 1);
  if (/[?&]password=/i.test(where)) throw wrong('the password must come before the @');
  const left = placeholderIn(where);
  if (left !== undefined) throw wrong(`unexpanded placeholder ${left}`);
  const common = { ...login, shown: `${scheme}://${where}`, from, tls: scheme.startsWith('rediss') };
  return scheme === 'unix' ? socket(common, where, wrong) : overTcp(common, scheme, where, wrong);
}

type Wrong = (why: string) => Failure;
type Common = Login & Pick<Place, 'shown' | 'from' | 'tls'>;

function schemeOf(url: string, wrong: Wrong): [scheme: string, rest: string] {
  const [, word, rest = ''] = /^([a-z][a-z+-]*):\/\/(.*)$/is.exec(url) ?? [];
  if (word !== undefined) {
    const scheme = inOurSpelling(word);
    if (KNOWN.test(scheme)) return [scheme, rest];
    throw wrong(`unsupported scheme ${word}://; expected ${URL_FORMS}`);
  }
  if (/^\/[^/]/.test(url)) return ['unix', url];
  // An address without a scheme, as ioredis accepts it. If anything follows the port, ioredis would take it for the path of a socket.
  if (/^(localhost|[\w-]+(\.[\w-]+)+|[\w.-]+:\d+|\[[\da-f:.]+\](:\d+)?)$/i.test(url)) return ['redis', url];
  throw wrong(`missing scheme, such as redis://; expected ${URL_FORMS}`);
}

function overTcp(common: Common, scheme: string, where: string, wrong: Wrong): Place {
  const [target = '', query = ''] = where.replace(/#.*/s, '').split('?');
  const [hosts = '', ...path] = target.split('/');
  const isSentinel = scheme.endsWith('sentinel');
  const addresses = hosts.split(',').map((one) => parseAddress(one, isSentinel ? 26_379 : 6_379, wrong));
  if (addresses.length > 1 && !/-/.test(scheme))
    throw wrong('multiple hosts require redis-sentinel://, redis-cluster:// or --quorum');
  const master = isSentinel ? decoded(path.shift() ?? '', wrong) : undefined;
  if (master === '') throw wrong('missing master name; expected redis-sentinel://HOST:PORT/MASTER');
  if (path.length > 1) throw wrong('unexpected path after the database number');
  const db = parseDb(path[0], wrong);
  refuseQuery(query, db, wrong);
  const isCluster = scheme.endsWith('cluster');
  if (isCluster && db > 0) throw wrong('Redis Cluster supports only database 0');
  const kind = isSentinel ? 'sentinel' : isCluster ? 'cluster' : 'server';
  return { ...common, kind, addresses, db, path: undefined, master };
}

/**
 * Query parameters that ioredis uses and node-redis ignores. With them, two programs with the same URL could use different locks, so they
 * are refused.
 */
const READ_BY_ONE = /^(database|keyPrefix|username|host|port|path|tls|name)$/i;

function refuseQuery(query: string, db: number, wrong: Wrong): void {
  for (const [key, value] of new URLSearchParams(query)) {
    if (key === 'db' && value !== String(db))
      throw wrong(`some clients ignore ?db=${value}; put /${value} after the host instead`);
    if (READ_BY_ONE.test(key)) throw wrong(`some clients ignore ?${key}=; remove it`);
  }
}

const NOBODY: Login = { username: undefined, password: undefined };

function parseLogin(text: string, wrong: Wrong): Login {
  const colon = text.indexOf(':');
  const [user, secret] = colon < 0 ? [text, undefined] : [text.slice(0, colon), text.slice(colon + 1)];
  keepSecret(secret);
  const password = secret && decoded(secret, wrong);
  keepSecret(password);
  if (password !== undefined && placeholderIn(password) === password)
    throw wrong('the password is an unexpanded placeholder');
  return { username: decoded(user, wrong) || undefined, password: password || undefined };
}

function decoded(text: string, wrong: Wrong): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw wrong('encode % as %25 in the username, password and path');
  }
}

function socket(common: Common, where: string, wrong: Wrong): Place {
  const [path = '', query = ''] = where.split('?');
  if (!path.startsWith('/')) throw wrong('the socket path must be absolute, as in unix:///run/redis.sock');
  const { db, ...others } = Object.fromEntries(new URLSearchParams(query));
  if ('database' in others) throw wrong('use ?db=N to select the database of a socket');
  return {
    ...common,
    kind: 'socket',
    path: decoded(path, wrong),
    addresses: [],
    db: parseDb(db, wrong),
    master: undefined,
  };
}

function parseAddress(text: string, defaultPort: number, wrong: Wrong): Address {
  const [, host, port] = /^(\[[\da-fA-F:.]+\]|[^:[\]\s]+)(?::(\d{0,5}))?$/.exec(text) ?? [];
  if (host === undefined)
    throw wrong(/^[^:]+:/.test(text) ? 'invalid port; a password must come before the @' : 'missing host');
  const number = Number(port || defaultPort);
  if (number < 1 || number > 65_535) throw wrong('the port must be between 1 and 65535');
  return { host: host.replace(/^\[|\]$/g, ''), port: number };
}

function parseDb(text: string | undefined, wrong: Wrong): number {
  if (text === undefined || text === '') return 0;
  if (!/^\d{1,5}$/.test(text)) throw wrong('the database must be a number, as in /2');
  return Number(text);
}

/** Any part of a malformed URL may be the password, so show only what looks like a scheme, host and port. */
function noAddress(url: string, from: string, why: string): Failure {
  const [, scheme = '', rest = ''] = /^(\w[\w+-]*:\/\/)?(.*)$/s.exec(url) ?? [];
  const login = rest.lastIndexOf('@') + 1;
  const [host = ''] = /^(?:\[[\da-f:.]+\]|[\w.-]*)(?::\d+(?!\w))?/i.exec(rest.slice(login)) ?? [];
  const shown = `${scheme}${login > 0 ? '***@' : ''}${host}${login + host.length < rest.length ? '***' : ''}`;
  return usage(`invalid server URL ${shown || '""'} (${from}): ${why}`);
}
