/**
 * The audit log of forced releases, in the shape that `show --json` prints. Over a quorum, each node has a
 * copy.
 */
import { hostname, userInfo } from 'node:os';
import type { ForceReleaseOutcome } from 'holdfast';
import { sender } from '../connect/sender.ts';
import type { AdminSession } from '../connect/session.ts';
import { EXIT } from '../format/exit.ts';
import { toFailure } from '../format/failure.ts';
import { type AuditEntry, appendAuditLog, type Location, readAuditLog } from '../internal.ts';

const REQUIREMENT = 'requires XADD on holdfast:trace';

export interface ForcedReleases {
  readonly entries: readonly ForcedRelease[];
  /** Says that older ones are missing, if they may be. */
  readonly gap?: string | undefined;
}

interface ForcedRelease {
  /** By the server's clock, ISO 8601. */
  readonly at: string;
  readonly name: string;
  readonly outcome: ForceReleaseOutcome;
  readonly holder: string | undefined;
  readonly fencingToken: number | undefined;
  /** For example `user@host, pid 123`. */
  readonly by: string;
}

/** Resolves with the reason if no server has stored the entry. */
export async function logForcedRelease(
  { connections, proxied }: AdminSession,
  location: Location,
  { outcome, holder, fencingToken }: Omit<ForcedRelease, 'at' | 'by' | 'name'>,
): Promise<string | undefined> {
  if (proxied) return REQUIREMENT;
  const by = `${userName()}@${hostname()}, pid ${process.pid}`;
  const entry = { outcome, holder: holder ?? '', token: String(fencingToken ?? ''), by };
  const writes = connections.map(({ client }) => appendAuditLog(sender(client), location, entry));
  const results = await Promise.allSettled(writes);
  const failures = results.flatMap((one) => (one.status === 'rejected' ? [toFailure(one.reason)] : []));
  if (failures.length < results.length) return undefined;
  return failures.find(({ exitCode }) => exitCode !== EXIT.noPermission)?.message ?? REQUIREMENT;
}

/** The entries for this lock from the first server that has any. */
export async function readForcedReleases(
  { connections, proxied }: AdminSession,
  name: string,
  locations: readonly Location[],
): Promise<ForcedReleases> {
  let last: ForcedReleases = { entries: [] };
  for (const { client } of proxied ? [] : connections) {
    const { entries, gap = last.gap } = await readAuditLog(sender(client), locations);
    last = { entries: entries.map((entry) => toForcedRelease({ ...entry, name })), gap };
    if (entries.length > 0) break;
  }
  return last;
}

function toForcedRelease({ atMs, name, outcome, holder, token, by }: AuditEntry): ForcedRelease {
  return {
    at: new Date(atMs).toISOString(),
    name,
    outcome: outcome as ForceReleaseOutcome,
    holder: holder || undefined,
    fencingToken: token ? Number(token) : undefined,
    by,
  };
}

function userName(): string {
  try {
    return userInfo().username;
  } catch {
    return '?';
  }
}
