/** Formats the hold-time summaries that processes publish. Unreadable summaries are skipped. */
import { adviceFrom, type HoldAdvice } from 'holdfast';
import { sender } from '../connect/sender.ts';
import { type AdminSession, servers } from '../connect/session.ts';
import { bold } from '../format/color.ts';
import { formatDuration } from '../format/duration.ts';
import { printable } from '../format/printable.ts';
import { table } from '../format/table.ts';
import { escapeGlob, readSummary, summaryKey } from '../internal.ts';
import { scanKeys } from './scan.ts';

/** Bounds the scan, since the keyspace may be huge. */
const BOUNDS = { maxKeys: 50_000, withinMs: 1_000 };

export async function readHoldTimes({
  connections,
  prefix,
  proxied,
}: AdminSession): Promise<readonly unknown[]> {
  if (proxied) return [];
  const pattern = summaryKey('*', escapeGlob(prefix));
  const summaries = new Map<string, unknown>();
  const readings = servers(connections).map(({ redis }) =>
    scanKeys(redis, { pattern, ...BOUNDS }, async (keys) => {
      const texts = await Promise.all(keys.map((key) => readSummary(sender(redis), key)));
      for (const [i, key] of keys.entries()) summaries.set(key, texts[i]);
    }),
  );
  await Promise.allSettled(readings);
  return [...summaries.values()];
}

/** TTL advice for one lock. */
export function adviceText(summaries: readonly unknown[], name: string): string[] {
  return adviceFrom(summaries, name).flatMap(({ template, text }) => [
    '',
    `${bold('HOLD TIMES')} for ${printable(template)}`,
    ...text,
  ]);
}

/** One row per name template, sorted by lost leases and then by use. */
export function holdTimesTable(summaries: readonly unknown[], max: number): string[] {
  const all = adviceFrom(summaries).sort((a, b) => b.lost - a.lost);
  if (all.length === 0) return [];
  const head = ['HOLD TIMES', 'HOLDS', 'MEDIAN', 'P99', 'MAX', 'TTL', 'LOST', 'TIMEOUTS'];
  return ['', ...table(head, all.slice(0, max).map(row)).trimEnd().split('\n')];
}

function row(one: HoldAdvice): string[] {
  const times = [one.medianMs, one.p99Ms, one.longestMs, one.ttlMs].map(formatDuration);
  return [one.template, String(one.holds), ...times, String(one.lost), String(one.timeouts)];
}
