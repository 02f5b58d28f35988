/** Formats the hold-time summaries that processes publish. Unreadable summaries are skipped. */
import { adviceFrom, type HoldAdvice } from 'holdfast';
import type { Client } from '../connect/client.ts';
import { type AdminSession, servers } from '../connect/session.ts';
import { bold, dim } from '../format/color.ts';
import { formatDuration } from '../format/duration.ts';
import { printable } from '../format/printable.ts';
import { table } from '../format/table.ts';
import { escapeGlob, processKey, summaryKey } from '../internal.ts';
import { scanKeys } from './scan.ts';

/** Bounds the scan, since the keyspace may be huge. */
const MAX_KEYS = 50_000;
const WITHIN_MS = 1_000;
/** A process publishes when a hold ends, so a hung lock freezes its own figures. */
const NOT_LIVE = 'Not live: published every 5 min at best, so recent timeouts may be missing.';

/** The summaries, by what their processes put in front of each name beyond the user's `--prefix`. */
export type HoldTimes = ReadonlyMap<string, readonly unknown[]>;

export async function readHoldTimes(
  { connections, prefix, proxied }: Pick<AdminSession, 'connections' | 'prefix' | 'proxied'>,
  withinMs: number = WITHIN_MS,
): Promise<HoldTimes> {
  const byPrefix = new Map<string, unknown[]>();
  if (proxied) return byPrefix;
  const pattern = summaryKey('*', `${escapeGlob(prefix)}*`);
  const summaries = new Map<string, unknown>();
  const readings = servers(connections).map(({ redis }) =>
    scanKeys(redis, { pattern, maxKeys: MAX_KEYS, withinMs }, async (keys) => {
      const texts = await Promise.all(keys.map((key) => readText(redis, key)));
      for (const [i, key] of keys.entries()) summaries.set(key, texts[i]);
    }),
  );
  await Promise.allSettled(readings);
  for (const [key, text] of summaries) {
    const more = key.slice(prefix.length, key.lastIndexOf(processKey('', '')));
    byPrefix.set(more, [...(byPrefix.get(more) ?? []), text]);
  }
  return byPrefix;
}

/** Never rejects. The documented ACL rules all allow GETRANGE, whereas the one for `audit` lacks GET. */
export async function readText(client: Client, key: string): Promise<string | undefined> {
  return (await client.getrange(key, 0, -1).catch(() => '')) || undefined;
}

/** The advice for each name template, or only for those that `name` belongs to. */
export function adviceOf(holdTimes: HoldTimes, name?: string): HoldAdvice[] {
  return [...holdTimes]
    .filter(([prefix]) => name?.startsWith(prefix) ?? true)
    .flatMap(([prefix, summaries]) =>
      adviceFrom(summaries, name?.slice(prefix.length)).map((one) => ({
        ...one,
        template: prefix + one.template,
      })),
    );
}

/** TTL advice for one lock. */
export function adviceText(holdTimes: HoldTimes, name: string): string[] {
  return adviceOf(holdTimes, name).flatMap(({ template, text }) => [
    '',
    `${bold('HOLD TIMES')} for ${printable(template)}`,
    ...text.map(printable),
    NOT_LIVE,
  ]);
}

/** One row per name template, sorted by lost leases and then by use. */
export function holdTimesTable(holdTimes: HoldTimes, max: number, layOut: typeof table = table): string[] {
  const all = adviceOf(holdTimes).sort((a, b) => b.lost - a.lost || b.holds - a.holds);
  if (all.length === 0) return [];
  const head = ['HOLD TIMES', 'HOLDS', 'MEDIAN', 'P99', 'MAX', 'TTL', 'LOST', 'TIMEOUTS'];
  const lines = layOut(head, all.slice(0, max).map(row)).trimEnd().split('\n');
  return ['', ...lines, dim(NOT_LIVE)];
}

function row(one: HoldAdvice): string[] {
  const times = [one.medianMs, one.p99Ms, one.longestMs, one.ttlMs].map(formatDuration);
  return [one.template, String(one.holds), ...times, String(one.lost), String(one.timeouts)];
}
