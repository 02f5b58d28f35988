/** `holdfast ls`. */
import { type ConnectionOptions, openSession } from '../connect/session.ts';
import { formatDuration } from '../format/duration.ts';
import { EXIT } from '../format/exit.ts';
import { printable } from '../format/printable.ts';
import { note } from '../format/report.ts';
import { jsonDocument, table } from '../format/table.ts';
import { cooldownText, formatProcess } from '../run/busy.ts';
import { type Entry, findAll, type Holder, heldText, overview } from './overview.ts';
import type { Truncation } from './scan.ts';

export interface LsOptions extends ConnectionOptions {
  readonly names?: true;
  readonly maxKeys: number;
  readonly within: number;
}

export async function ls(pattern: string | undefined, options: LsOptions): Promise<number> {
  await using session = await openSession(options);
  const bounds = { maxKeys: options.maxKeys, withinMs: options.within };
  if (options.names) {
    const { found, cut, looked } = await findAll(session, pattern ?? '*', bounds);
    const names = found.map(({ name }) => name);
    process.stdout.write(
      options.json
        ? jsonDocument({ names, looked, cut })
        : names.map((name) => `${printable(name)}\n`).join(''),
    );
    warnIfTruncated(cut, looked, options);
    return EXIT.ok;
  }
  const { entries, looked, cut } = await overview(session, pattern ?? '*', bounds);
  if (options.json) process.stdout.write(jsonDocument({ locks: entries, looked, cut }));
  else if (entries.length > 0) process.stdout.write(entryTable(entries));
  else if (pattern === undefined || cut !== undefined)
    note(`no locks${pattern === undefined ? '' : ` matching ${pattern}`} among ${looked} keys`);
  else note(`no locks matching ${pattern}`);
  warnIfTruncated(cut, looked, options);
  return EXIT.ok;
}

export function entryTable(entries: readonly Entry[]): string {
  return table(HEAD, entries.map(row));
}

export const HEAD = ['NAME', 'KIND', 'HELD', 'HOLDER', 'AGE', 'EXPIRES IN', 'WAITING', 'TOKEN'];

export function row(entry: Entry): string[] {
  const { name, kind, holders, queueLength, note: more } = entry;
  const [first, ...others] = holders;
  const who =
    first === undefined
      ? (more ?? cooldownText(entry.freeAgainInMs) ?? '-')
      : formatProcess(first.holder) +
        (others.length > 0 ? ` and ${others.length} more` : '') +
        missedRenewalText(holders);
  return [
    name,
    kind,
    heldText(entry),
    who,
    formatDuration(first?.heldForMs),
    formatDuration(first?.remainingMs),
    String(queueLength),
    String(first?.fencingToken ?? '-'),
  ];
}

/** Flags holders that have missed a renewal. */
function missedRenewalText(holders: readonly Holder[]): string {
  const missedRenewals = holders.flatMap(({ missedRenewalMs }) => missedRenewalMs ?? []);
  if (missedRenewals.length === 0) return '';
  const which = holders.length === 1 ? '' : ` by ${missedRenewals.length}`;
  return ` NO RENEWAL${which} for ${formatDuration(missedRenewals.reduce((a, b) => Math.max(a, b)))}`;
}

function warnIfTruncated(cut: Truncation | undefined, looked: number, { json, names }: LsOptions): void {
  if (cut === undefined || (names && !process.stderr.isTTY && !json)) return;
  note(truncationText(looked, cut === 'keys' ? '--max-keys' : '--within'), json);
}

export function truncationText(looked: number, option: string): string {
  return `incomplete: scan stopped after ${looked} keys; raise ${option} or use a narrower pattern`;
}
