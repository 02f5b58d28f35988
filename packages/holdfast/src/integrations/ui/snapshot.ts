/**
 * Reads the state of several hundred keys in one step. It changes nothing, and the secret part of a holderId
 * never leaves the server.
 */

import type { Kind } from '../../admin/keyspace.ts';
import { REDIS_6_PRELUDE } from '../../lua/generated.ts';
import { HOLDER_MARK, type PublicHolder, publicHolder } from '../../protocol/holder-id.ts';
import { inBatches, type Sender } from './sender.ts';

/**
 * The state of a lock, semaphore or read-write lock. If it has several leases, `clientId` and `fencingToken`
 * are those of the oldest. `ttlMs`, `endsMs` and `overdue` describe the one that ends first, which is where a
 * missed renewal shows.
 */
export interface LockSummary extends PublicHolder {
  readonly kind: Kind;
  readonly fencingToken: number;
  /** Permits of a semaphore, leases of a read-write lock. */
  readonly held: number;
  readonly limit: number | undefined;
  /** By the server's clock, in ms since the epoch. */
  readonly endsMs: number;
  /** Whether the holder had missed a renewal when this was read. */
  readonly overdue: boolean;
  /** Set if the overdue lease does not belong to the oldest holder. */
  readonly byAnother?: true;
}

export interface Snapshot {
  /** The server's clock, in ms since the epoch. */
  readonly nowMs: number;
  readonly locks: ReadonlyMap<string, LockSummary>;
  /** The lengths of the queues among the keys. */
  readonly queues: ReadonlyMap<string, number>;
}

/** How late a renewal may be before it counts as missed. */
export const LATE_MS = 1_000;

/*
 * KEYS     main keys, and keys of queues
 * Returns  {nowUs, {index, kind, holder, token, endsUs, held, limit, oldest holder, its token, …}}, all
 * strings; kind: l(ock), s(emaphore), r(ead-write lock), q(ueue of `held` waiters). The oldest holder is ''
 * for a lock, or if none was found.
 *
 * The members `=holderId` are scored with minus their token, so the oldest has the highest negative score.
 * `oldest` goes down from there by rank, since Redis 6.0 and the ACL rule have no reverse range. It skips
 * expired leases and cooldowns (see lua/parts/leave.lua and placeholder-id.lua), up to 2,000 of them.
 */
const SCRIPT = [
  REDIS_6_PRELUDE,
  "local time = redis.call('time')",
  'local now = time[1] * 1000000 + time[2]',
  'local rows = {}',
  "local function text(us) return string.format('%.0f', us) end",
  "local function add(...) for _, field in ipairs({ ... }) do rows[#rows + 1] = tostring(field or '') end end",
  'local function oldest(key, ended)',
  "  for _, lease in ipairs(redis.call('zrange', key, text(now), '+inf', 'byscore', 'limit', 0, 2000)) do",
  "    if string.find(lease, ' 0', 1, true) then ended[string.match(lease, '^%S+')] = true end",
  '  end',
  "  local above = redis.call('zrank', key, redis.call('zrange', key, 0, '+inf', 'byscore', 'limit', 0, 1)[1])",
  '  for last = above - 1, math.max(0, above - 2000), -50 do',
  "    local members = redis.call('zrange', key, math.max(0, last - 49), last)",
  '    for at = #members, 1, -1 do',
  "      local whose = string.match(members[at], '^=(.+)')",
  "      if whose and not ended[whose] and string.sub(whose, 27, 28) ~= '0.' then return whose end",
  '    end',
  '  end',
  'end',
  "local function tokenOf(key, whose) return whose and text(-redis.call('zscore', key, '=' .. whose)) or 0 end",
  'for i, key in ipairs(KEYS) do',
  "  local kind = redis.call('type', key).ok",
  "  if kind == 'string' then",
  "    local value = redis.call('getrange', key, 0, 150)",
  "    local whose, token = string.match(value, '^(hf1%-[%w_-]+%.[%w_-]+):(%d+)$')",
  "    if whose then add(i, 'l', string.sub(whose, 27), token, text(now + redis.call('pttl', key) * 1000), 1, 1, '', 0) end",
  "  elseif kind == 'zset' then",
  "    local limit, held, weight = unpack(redis.call('zmscore', key, '#limit', '#held', '#weight'))",
  '    if limit or weight then',
  "      local first = redis.call('zrange', key, '(' .. text(now), '+inf', 'byscore', 'limit', 0, 1, 'withscores')",
  "      local whose = string.match(first[1] or '', '^(hf1%-%S+) ')",
  '      local expired = {}',
  "      if weight then held = redis.call('zcount', key, '(' .. text(now), '+inf') end",
  // #held still includes expired leases until the next acquire or release removes them.
  "      for _, lease in ipairs(whose and redis.call('zrange', key, '1e12', text(now), 'byscore') or {}) do",
  "        expired[string.match(lease, '^%S+')] = true",
  "        if limit then held = held - string.match(lease, '%d+$') end",
  '      end',
  '      local old = whose and oldest(key, expired)',
  "      add(i, limit and 's' or 'r', string.sub(whose or '', 27), tokenOf(key, whose), first[2] or 0, whose and held or 0, limit)",
  "      add(string.sub(old or '', 27), tokenOf(key, old))",
  "    elseif string.find(key, 'holdfast:{', 1, true) then add(i, 'q', '', 0, 0, redis.call('zcard', key), '', '', 0) end",
  '  end',
  'end',
  'return { text(now), rows }',
].join('\n');

const FIELDS = 9;
const KINDS: Readonly<Record<string, Kind>> = { l: 'lock', s: 'semaphore', r: 'read-write lock' };

export async function readSnapshot(sender: Sender, keys: readonly string[]): Promise<Snapshot> {
  const locks = new Map<string, LockSummary>();
  const queues = new Map<string, number>();
  let nowMs = 0;
  await inBatches(sender, keys, async (batch) => {
    const reply = await sender.send({ name: 'EVAL', head: [SCRIPT, String(batch.length)], keys: batch });
    const [nowUs, rows] = reply as [unknown, readonly unknown[]];
    nowMs = Number(nowUs) / 1000;
    for (let at = 0; at < rows.length; at += FIELDS) {
      const [index, letter = '', ...rest] = rows.slice(at, at + FIELDS).map(String);
      const key = batch[Number(index) - 1] ?? '';
      const kind = KINDS[letter];
      if (kind === undefined) queues.set(key, Number(rest[3]));
      else locks.set(key, parseSummary(kind, rest, nowMs));
    }
  });
  return { nowMs, locks, queues };
}

/**
 * In a Cluster, `readSnapshot` sends its script once for each key. So keys that are probably not locks are
 * sifted with short commands first.
 */
export async function worthReading(sender: Sender, keys: readonly string[]): Promise<readonly string[]> {
  if (!sender.cluster) return keys;
  const kept: string[] = [];
  await inBatches(sender, keys, async (one) => {
    const type = String(await sender.send({ name: 'TYPE', keys: one }));
    if (type === 'zset' || (type === 'string' && (await mayBeLock(sender, one)))) kept.push(...one);
  });
  return kept;
}

async function mayBeLock(sender: Sender, keys: readonly string[]): Promise<boolean> {
  try {
    const tail = ['0', String(HOLDER_MARK.length - 1)];
    return String(await sender.send({ name: 'GETRANGE', keys, tail })) === HOLDER_MARK;
  } catch (error) {
    // The key has just changed its type.
    if (error instanceof Error && error.message.startsWith('WRONGTYPE')) return true;
    throw error;
  }
}

function parseSummary(
  kind: Kind,
  [holder = '', token, endsUs, held, limit, oldest = '', oldestToken]: readonly string[],
  nowMs: number,
): LockSummary {
  const { clientId, ttlMs } = publicHolder(holder);
  const fencingToken = Number(token);
  const endsMs = Number(endsUs) / 1000;
  // The fencing token is the time of the grant in µs.
  const overdue =
    ttlMs !== undefined && nowMs - Math.max(endsMs - ttlMs, fencingToken / 1000) > ttlMs / 3 + LATE_MS;
  const shown =
    oldest === ''
      ? { clientId, fencingToken }
      : { clientId: publicHolder(oldest).clientId, fencingToken: Number(oldestToken) };
  return {
    kind,
    ...shown,
    ttlMs,
    endsMs,
    overdue,
    ...(overdue && shown.clientId !== clientId && { byAnother: true }),
    held: Number(held),
    limit: limit === '' ? undefined : Number(limit),
  };
}
