/*
 * Finds the servers to test against. HOLDFAST_TEST_SERVERS adds others to the machine's own, separated by
 * commas: paths of server programs; trixie-redis, trixie-valkey, forky-redis or forky-valkey for private
 * copies from Debian; redis-newest, valkey-newest or a version such as redis-6.2 for one from conda-forge; or
 * `all` for all newer servers whose behaviour differs. `none` means that there is no server at all.
 */
import { osRelease } from './apt.ts';
import { condaServer } from './conda-forge.ts';
import { suiteServer } from './debian-suite.ts';
import { onPath, type ServerBinary, type Tried, tryServer } from './server-binary.ts';

const PROGRAMS = ['redis-server', 'valkey-server'];
const NEWEST = ['redis-newest', 'valkey-newest'];
const NEWER = ['trixie-redis', 'trixie-valkey', ...NEWEST];
const OLDER = ['bullseye-redis', 'redis-6.2'];

export interface ServerList {
  servers: ServerBinary[];
  missing: { what: string; why: string }[];
}

let own: Promise<Tried> | undefined;

/**
 * The machine's own server, or a private copy from its package sources. If there is neither, the result says
 * why.
 */
export async function tryFindServer(): Promise<Tried> {
  if (requestedServers().includes('none')) return { why: 'HOLDFAST_TEST_SERVERS is none' };
  own ??= searchOwn();
  const found = await own;
  if ('why' in found) own = undefined;
  return found;
}

/** Like `tryFindServer`, but without the reason. */
export async function findServer(): Promise<ServerBinary | undefined> {
  const found = await tryFindServer();
  return 'server' in found ? found.server : undefined;
}

async function searchOwn(): Promise<Tried> {
  for (const program of PROGRAMS) {
    const command = onPath(program);
    const tried = command && (await tryServer({ command }));
    if (tried && 'server' in tried) return tried;
  }
  const suite = osRelease().VERSION_CODENAME;
  if (!suite) return { why: 'no redis-server or valkey-server on PATH, and this is not a Debian system' };
  return firstOf(suite);
}

async function firstOf(suite: string): Promise<Tried> {
  const redis = await suiteServer(suite, 'redis-server');
  if ('server' in redis) return redis;
  const valkey = await suiteServer(suite, 'valkey-server');
  return 'server' in valkey ? valkey : redis;
}

/** Debian's Redis 8.0 and Valkey 8.1, and the newest servers, if they can be run here. */
export function newerServers(): Promise<ServerList> {
  return gather(NEWER);
}

/** The newest Redis and Valkey that conda-forge has, if they can be run here. */
export function newestServers(): Promise<ServerList> {
  return gather(NEWEST);
}

/** Redis 6.0 from Debian and 6.2 from conda-forge, if they can be run here. */
export function olderServers(): Promise<ServerList> {
  return gather(OLDER);
}

/**
 * The machine's own server, and those that HOLDFAST_TEST_SERVERS names. Each has been run to make sure that
 * it works.
 */
export async function listServers(): Promise<ServerList> {
  const asked = requestedServers();
  if (asked.includes('none')) return { servers: [], missing: [] };
  return gather(['own', ...asked.flatMap((spec) => (spec === 'all' ? NEWER : [spec]))]);
}

function requestedServers(): string[] {
  const specs = (process.env.HOLDFAST_TEST_SERVERS ?? '').split(',');
  return specs.map((spec) => spec.trim()).filter(Boolean);
}

/** Tries them one after the other, since the private copies of one suite are unpacked together. */
async function gather(specs: string[]): Promise<ServerList> {
  const list: ServerList = { servers: [], missing: [] };
  for (const what of new Set(specs)) {
    const tried = await resolveServer(what);
    if ('server' in tried) list.servers.push(tried.server);
    else list.missing.push({ what, why: tried.why });
  }
  return list;
}

function resolveServer(spec: string): Promise<Tried> {
  if (spec === 'own') return tryFindServer();
  const [, program, version] = /^(redis|valkey)-(newest|\d+\.\d+)$/.exec(spec) ?? [];
  if (program && version) return condaServer(program, version);
  const [, suite, kind] = /^([a-z]+)-(redis|valkey)$/.exec(spec) ?? [];
  return suite ? suiteServer(suite, `${kind}-server`) : tryServer({ command: spec });
}
