/** Shows how long locks are held, from the summaries that processes have written to the server. If they cannot be read, it shows nothing. */
import { adviceFrom, type HoldAdvice } from 'holdfast';
import { sender } from '../connect/sender.ts';
import { type Session, servers } from '../connect/session.ts';
import { escapeGlob, readSummary, summaryKey } from '../internal.ts';
import { shortly } from '../say/duration.ts';
import { bold } from '../say/paint.ts';
import { printable } from '../say/printable.ts';
import { table } from '../say/table.ts';
import { scanKeys } from './scan.ts';

/** Limits the search to a fraction of a second, since a server may have very many other keys. */
const BOUNDS = { maxKeys: 50_000, withinMs: 1_000 };

export async function readHoldTimes({ connections, prefix }: Session): Promise<readonly unknown[]> {
  const pattern = summaryKey('*', escapeGlob(prefix));
  const told = new Map<string, unknown>();
  const readings = servers(connections).map(({ redis }) =>
    scanKeys(redis, { pattern, ...BOUNDS }, async (keys) => {
      const texts = await Promise.all(keys.map((key) => readSummary(sender(redis), key)));
      for (const [i, key] of keys.entries()) told.set(key, texts[i]);
    }),
  );
  await Promise.allSettled(readings);
  return [...told.values()];
}

/** What the summaries say about one lock, in sentences. */
export function adviceText(told: readonly unknown[], name: string): string[] {
  return adviceFrom(told, name).flatMap(({ template, text }) => [
    '',
    `${bold('HOLD TIMES')} of ${printable(template)}`,
    ...text,
  ]);
}

/** A table with one row for each group of names. Groups that have lost leases come first, then the most used ones. */
export function holdTimesTable(told: readonly unknown[], most: number): string[] {
  const all = adviceFrom(told).sort((a, b) => b.lost - a.lost);
  if (all.length === 0) return [];
  const head = ['HOLD TIMES', 'HOLDS', 'MEDIAN', '99 %', 'LONGEST', 'TTL', 'LOST', 'GAVE UP'];
  return ['', ...table(head, all.slice(0, most).map(row)).trimEnd().split('\n')];
}

function row(one: HoldAdvice): string[] {
  const times = [one.medianMs, one.p99Ms, one.longestMs, one.ttlMs].map(shortly);
  return [one.template, String(one.holds), ...times, String(one.lost), String(one.timeouts)];
}
