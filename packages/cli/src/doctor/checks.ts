/** Pure rules that rate a server's settings for lock safety. */
import { formatDuration } from '../format/duration.ts';
import { printable } from '../format/printable.ts';
import { CAPABILITIES, type Facts } from './facts.ts';

export interface Check {
  readonly check: string;
  /** `bad`: locks are unsafe or do not work. */
  readonly status: 'ok' | 'note' | 'warn' | 'bad';
  readonly found: string;
  /** The impact on locks, and the remedy. */
  readonly means: string;
}

type Rating = Omit<Check, 'check'>;

/** Each node times leases by its own clock, so skew is harmless until the clock is stepped to correct it. */
const MAX_SKEW_MS = 500;
const SLOW_MS = 50;
const NEARLY_FULL = 0.9;
const IGNORED_IN_SCRIPTS =
  'this version ignores min-replicas-to-write in scripts, so a replaced primary keeps granting locks: upgrade to Redis 6.0.17, 6.2.7 or later';
const ENABLE_AOF =
  '"CONFIG SET appendonly yes" and "CONFIG REWRITE" (if you only edit the file, the server restarts empty)';

export function checks(facts: Facts, quorum: boolean): Check[] {
  const ratings: Record<string, Rating | undefined> = {
    server: version(facts),
    proxy: facts.proxied ? PROXY : undefined,
    regions: facts.activeActive ? ACTIVE_ACTIVE : undefined,
    capabilities: capabilities(facts),
    memory: memory(facts),
    persistence: persistence(facts, quorum),
    replicas: replication(facts, quorum),
    cluster: facts.info.cluster_enabled === '1' ? CLUSTER : undefined,
    encryption: encryption(facts),
    'round trip': roundTrip(facts),
    names: collisions(facts),
  };
  return Object.entries(ratings).flatMap(([check, rating]) =>
    rating ? withWriteError({ check, ...rating }, facts) : [],
  );
}

const PROXY: Rating = {
  status: 'note',
  found: 'forwards only keyed commands',
  means: 'the settings shown are those of one shard; also run doctor against each server directly',
};
const ACTIVE_ACTIVE: Rating = {
  status: 'warn',
  found: 'Active-Active database',
  means:
    "each region accepts writes on its own, so two regions can grant the same lock; connect all processes to one region's endpoint, or use an ordinary database",
};
const CLUSTER: Rating = {
  status: 'ok',
  found: 'Cluster node',
  means: "a lock's keys share one hash slot; a failover can lose a lock",
};

/** Attributes a rejected write to one of the checks. */
const WRITE_ERRORS: readonly (readonly [error: RegExp, check: string, remedy: string])[] = [
  [/^OOM/, 'memory', 'the server is out of memory: raise maxmemory or delete keys'],
  [/^MISCONF/, 'persistence', 'the server cannot write to disk: check its free space and its log'],
  [
    /^NOREPLICAS/,
    'replicas',
    'fewer replicas are connected than min-replicas-to-write requires: reconnect one, or lower that setting',
  ],
  [
    /^CLUSTERDOWN/,
    'cluster',
    'a Cluster needs a majority of its primaries, and by default a primary for every slot',
  ],
  [/^(?!READONLY)/, 'server', 'the server must accept writes'],
];

function withWriteError(check: Check, { writeError }: Facts): Check {
  const [, name, remedy] =
    WRITE_ERRORS.find(([error]) => writeError !== undefined && error.test(writeError)) ?? [];
  if (check.check !== name) return check;
  const found = `${check.found}; write rejected: ${writeError}`;
  return { ...check, status: 'bad', found, means: `locks cannot be acquired; ${remedy}` };
}

function unknown(advice: string): Rating {
  return {
    status: 'warn',
    found: 'unknown',
    means: `not reported by INFO, or the user lacks +info; ${advice}`,
  };
}

/** Never `bad`: compatible servers report arbitrary Redis versions, so the lock test decides. */
function version({ info }: Facts): Rating {
  if (info.kvrocks_version !== undefined)
    return {
      status: 'ok',
      found: `Kvrocks ${info.kvrocks_version}`,
      means: 'Redis-compatible; see the lock test below',
    };
  const number = info.valkey_version ?? info.redis_version;
  if (number === undefined) return unknown('Holdfast requires Redis 6.0 or later, or Valkey');
  const found = `${info.valkey_version === undefined ? 'Redis' : 'Valkey'} ${number}`;
  return Number.parseInt(number, 10) < 6
    ? { status: 'warn', found, means: 'versions before 6.0 are unsupported; see the lock test below' }
    : { status: 'ok', found, means: 'supported version' };
}

function capabilities({ supports }: Facts): Rating {
  const label = (name: string): string => (name === 'spublish' ? 'sharded pub/sub' : name.toUpperCase());
  const found = CAPABILITIES.map((name) => `${label(name)} ${supports.includes(name) ? 'yes' : 'no'}`).join(
    ', ',
  );
  return {
    status: supports.includes('spublish') ? 'ok' : 'note',
    found,
    means: 'all optional, but without sharded pub/sub, waiters in a Cluster poll',
  };
}

function memory({ info }: Facts): Rating {
  if (info.kvrocks_version !== undefined)
    return { status: 'ok', found: 'on-disk storage', means: 'locks are never evicted' };
  const policy = info.maxmemory_policy;
  if (policy === undefined) return unknown('maxmemory-policy must be noeviction');
  const limited = Number(info.maxmemory) > 0;
  const found = `maxmemory-policy ${policy}, maxmemory ${limited ? info.maxmemory_human : 'unlimited'}`;
  if (policy !== 'noeviction') {
    const means =
      'held locks can be evicted under memory pressure; set maxmemory-policy to noeviction, or move the locks to another server if this one is a cache, whose writes would then fail';
    return limited
      ? { status: 'bad', found, means }
      : { status: 'warn', found, means: `once maxmemory is set, ${means}` };
  }
  const usage = limited ? Number(info.used_memory) / Number(info.maxmemory) : 0;
  if (usage > NEARLY_FULL)
    return {
      status: 'warn',
      found: `${found}, ${Math.floor(usage * 100)} % used`,
      means: 'a full server rejects new locks; raise maxmemory or delete keys',
    };
  return { status: 'ok', found, means: 'locks are never evicted; a full server rejects new ones' };
}

function persistence({ info, config }: Facts, quorum: boolean): Rating {
  const rateLog = (log: string, setting: string, durable: string): Rating => {
    const found = `${log}, ${setting} ${config[setting] ?? 'unknown'}`;
    if (config[setting] === durable) return { status: 'ok', found, means: 'held locks survive a restart' };
    return {
      status: quorum ? 'warn' : 'note',
      found,
      means: `a machine crash can lose recently granted locks; ${setting} ${durable} prevents that, but makes every write wait for the disk`,
    };
  };
  if (info.kvrocks_version !== undefined) return rateLog('RocksDB', 'rocksdb.write_options.sync', 'yes');
  if (info.aof_enabled === undefined) return unknown('without persistence, a restart loses held locks');
  if (info.aof_enabled === '1') return rateLog('append-only file', 'appendfsync', 'always');
  const snapshots = config.save === '' ? 'none' : `snapshots only (save ${config.save})`;
  const found = config.save === undefined ? 'no append-only file, snapshots unknown' : snapshots;
  const means = quorum
    ? `a node that restarts empty can grant a held lock again; run "CONFIG SET appendfsync always", ${ENABLE_AOF}`
    : `a restart loses held locks (holders notice at their next renewal; tokens keep increasing); run ${ENABLE_AOF}`;
  return { status: quorum ? 'bad' : 'warn', found, means };
}

export function replication({ info, config }: Pick<Facts, 'info' | 'config'>, quorum: boolean): Rating {
  if (info.role === undefined) return unknown('a failover to a replica can lose locks');
  if (info.role === 'slave')
    return {
      status: 'bad',
      found: 'this is a replica',
      means: 'replicas are read-only; connect to the primary, or use redis-sentinel://',
    };
  const count = Number(info.connected_slaves ?? 0);
  if (count === 0)
    return { status: 'ok', found: 'none', means: 'no failover can lose a lock, but there is no standby' };
  const found = `${count}, min-replicas-to-write ${config['min-replicas-to-write'] ?? 'unknown'}`;
  const means = quorum
    ? 'quorum nodes should not fail over: a promoted replica may be missing recent votes'
    : `replication is asynchronous, so a failover can lose a recent lock; fencing tokens protect your data; ${replicaAdvice({ info, config }, count)}`;
  return {
    status: 'warn',
    found,
    means: ignoresMinReplicas(info) ? `${means}; ${IGNORED_IN_SCRIPTS}` : means,
  };
}

/** A failover uses up one replica, so a setting that requires all of them turns it into an outage. */
function replicaAdvice({ info, config }: Pick<Facts, 'info' | 'config'>, count: number): string {
  if (Number(config['min-replicas-to-write']) >= count)
    return `after a failover, the new primary would refuse every write: add a replica, or run "CONFIG SET min-replicas-to-write ${count - 1}" on each node`;
  // `minReplicas` is not available in a Cluster.
  const setting = info.cluster_enabled === '1' ? 'min-replicas-to-write' : 'minReplicas';
  return count > 1
    ? `setting ${setting} to 1 reduces the risk, but stops ${setting === 'minReplicas' ? 'acquires' : 'all writes'} while no replica is connected`
    : `do not set ${setting} without a second replica, or locks stop working after a failover`;
}

/** Redis 6.0.17 and 6.2.7 were the first to apply `min-replicas-to-write` to scripts. */
function ignoresMinReplicas({ redis_version: number = '', kvrocks_version }: Facts['info']): boolean {
  const [major = Number.NaN, minor = 0, patch = 0] = number
    .split('.')
    .map((part) => Number.parseInt(part, 10));
  if (kvrocks_version !== undefined) return false;
  return major < 6 || (major === 6 && patch <= (minor === 0 ? 16 : 6));
}

function collisions({ collisions: all }: Facts): Rating | undefined {
  if (all.length === 0) return undefined;
  const describe = (prefix: string): string =>
    prefix === '' ? 'without a prefix' : `with the prefix ${prefix.replace(/:$/, '')}`;
  const found = all.map(({ key, prefixes }) => `${key} is used ${prefixes.map(describe).join(' and ')}`);
  return {
    status: 'warn',
    found: printable(found.join('; ')),
    means:
      'one lock has two queues and two token sequences, so hand-offs can take seconds and tokens can decrease; use the same prefix everywhere, and adjust the names so that each key stays the same',
  };
}

function encryption({ encrypted, local }: Facts): Rating {
  if (encrypted)
    return { status: 'ok', found: 'TLS', means: 'holderIds and passwords are encrypted in transit' };
  if (local)
    return {
      status: 'ok',
      found: 'none (local connection)',
      means: 'this connection does not leave the machine',
    };
  return {
    status: 'warn',
    found: 'none',
    means: 'holderIds and passwords are sent in plain text; enable TLS on the server, and then use rediss://',
  };
}

function roundTrip({ roundTrips }: Facts): Rating {
  const median = roundTrips[roundTrips.length >> 1] ?? 0;
  const found = `${median.toFixed(2)} ms (median of ${roundTrips.length}), max ${(roundTrips.at(-1) ?? 0).toFixed(2)} ms`;
  return median > SLOW_MS
    ? { status: 'warn', found, means: 'high latency; use a TTL of at least several seconds' }
    : { status: 'ok', found, means: 'an uncontended acquire takes one round trip' };
}

/** One check across all servers. */
export function clocks(all: readonly Facts[]): Check {
  const check = 'clocks';
  const offsets = all.flatMap(({ offsetMs }) => offsetMs ?? []);
  if (offsets.length === 0 || offsets.length < all.length)
    return { check, status: 'warn', found: 'unknown', means: 'TIME is unavailable, or the user lacks +time' };
  const error = Math.max(...all.map(({ offsetErrorMs }) => offsetErrorMs));
  const signed = offsets.map((ms) => `${ms <= -0.5 ? '-' : '+'}${formatDuration(Math.abs(ms))}`).join(', ');
  const found = `${signed} from the local clock (±${formatDuration(error)})`;
  return Math.max(...offsets) - Math.min(...offsets) - error > MAX_SKEW_MS
    ? {
        check,
        status: 'warn',
        found,
        means:
          'the nodes have clock skew; stepping a clock forward to correct it expires leases early, so let NTP slew it',
      }
    : {
        check,
        status: 'ok',
        found,
        means:
          "leases expire by the server's clock; let NTP slew it, since a forward jump expires them early",
      };
}
