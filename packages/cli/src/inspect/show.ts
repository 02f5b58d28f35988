/** `holdfast show`. */
import { adviceFrom } from 'holdfast';
import { type ConnectionOptions, openSession, type Session } from '../connect/session.ts';
import { bad, bold } from '../format/color.ts';
import { formatDuration } from '../format/duration.ts';
import { EXIT } from '../format/exit.ts';
import { printable, visible } from '../format/printable.ts';
import { note } from '../format/report.ts';
import { jsonDocument, table } from '../format/table.ts';
import type { Kind } from '../internal.ts';
import { cooldownText, formatProcess } from '../run/busy.ts';
import { type ForcedRelease, readForcedReleases } from './audit-log.ts';
import { adviceText, readHoldTimes } from './hold-times.ts';
import { type Entry, type Holder, heldText, INSPECT } from './overview.ts';

export async function show(name: string, options: ConnectionOptions): Promise<number> {
  await using session = await openSession(options);
  const entry = await lookUp(session, name);
  const [trace, summaries] = await Promise.all([readForcedReleases(session, name), readHoldTimes(session)]);
  const [holdTimes = null] = adviceFrom(summaries, name);
  process.stdout.write(
    options.json ? jsonDocument({ ...entry, trace, holdTimes }) : detailText(entry, summaries, trace),
  );
  if (isUnknown(entry, trace))
    note(
      `no lock named ${visible(name)} is held, queued for or recently used; run "holdfast ls" to list locks`,
      options.json,
    );
  return EXIT.ok;
}

/** A recently released lock still has its fencing token, so it is not unknown. */
function isUnknown(
  { kind, held, fencingToken, queueLength, note: other }: Entry,
  trace: readonly ForcedRelease[],
): boolean {
  return (
    kind === 'lock' &&
    held === 0 &&
    fencingToken === undefined &&
    queueLength === 0 &&
    other === undefined &&
    trace.length === 0
  );
}

/** Inspects a name of unknown kind. The WrongTypeError from inspecting it as a lock reveals the kind. */
export async function lookUp({ holdfast }: Session, name: string): Promise<Entry> {
  try {
    return await INSPECT.lock(holdfast, name);
  } catch (error) {
    const { found } = error as { found?: unknown };
    if (found !== 'semaphore' && found !== 'read-write lock') throw error;
    return await INSPECT[found](holdfast, name);
  }
}

export function detailText(
  entry: Entry,
  summaries: readonly unknown[] = [],
  trace: readonly ForcedRelease[] = [],
): string {
  return [
    ...facts(entry),
    ...holders(entry),
    ...missedRenewals(entry),
    ...queue(entry),
    ...waits(entry),
    ...forcedReleases(trace),
    ...adviceText(summaries, entry.name),
  ]
    .join('\n')
    .concat('\n');
}

function facts(entry: Entry): string[] {
  const { name, kind, held, note, fencingToken, queueLength } = entry;
  const token = `Token:    ${fencingToken}${held > 0 ? '' : ' (last holder)'}`;
  return [
    `Name:     ${bold(visible(name))}`,
    `Kind:     ${kind}`,
    `State:    ${note ?? stateText(entry)}`,
    ...(fencingToken === undefined ? [] : [token]),
    `Waiting:  ${queueLength}`,
  ];
}

function stateText(entry: Entry): string {
  const { kind, held, limit, holders: all, freeAgainInMs } = entry;
  if (kind === 'semaphore') {
    const soon = freeAgainInMs === undefined ? '' : `, next available in ${formatDuration(freeAgainInMs)}`;
    return `${held} of ${limit ?? '?'} permits held${soon}`;
  }
  if (held === 0) return 'free';
  if (all.length === 0 && freeAgainInMs !== undefined) return cooldownText(freeAgainInMs) ?? '';
  return kind === 'lock' ? 'held' : heldText(entry);
}

/** The additional columns of a holder, for each kind. */
const OWN_COLUMNS: Record<Kind, readonly string[]> = {
  lock: [],
  semaphore: ['PERMITS', 'SLOTS'],
  'read-write lock': ['MODE'],
};

function holders({ holders: all, kind }: Entry): string[] {
  if (all.length === 0) return [];
  const head = ['HOLDER', 'ID', ...OWN_COLUMNS[kind], 'AGE', 'EXPIRES IN', 'TOKEN'];
  return [
    '',
    table(
      head,
      all.map((one) => holderRow(one, kind)),
    ).trimEnd(),
  ];
}

function missedRenewals({ holders: all }: Entry): string[] {
  return all.flatMap(({ holder, missedRenewalMs, remainingMs }) =>
    missedRenewalMs === undefined
      ? []
      : [
          `${bad('NO RENEWAL')} by ${printable(formatProcess(holder))} for ${formatDuration(missedRenewalMs)}: the process is dead, paused or stuck; its lease expires in ${formatDuration(remainingMs)}.`,
        ],
  );
}

function holderRow(
  { holder, mode, permits, slots, heldForMs, remainingMs, fencingToken }: Holder,
  kind: Kind,
): string[] {
  const own: Record<Kind, readonly string[]> = {
    lock: [],
    semaphore: [String(permits), slots.join(',') || '-'],
    'read-write lock': [mode ?? '-'],
  };
  return [
    formatProcess(holder),
    holder.clientId,
    ...own[kind],
    formatDuration(heldForMs),
    formatDuration(remainingMs),
    String(fencingToken ?? '-'),
  ];
}

function queue({ queue: all, queueLength, kind }: Entry): string[] {
  if (all.length === 0) return [];
  const rows = all.map(({ waiter, wants, permits, waitedMs }, i) => [
    String(i + 1),
    formatProcess(waiter),
    waiter.clientId,
    wants ?? String(permits),
    formatDuration(waitedMs),
  ]);
  const what = kind === 'read-write lock' ? 'MODE' : 'PERMITS';
  const more = queueLength > all.length ? [`and ${queueLength - all.length} more`] : [];
  return ['', table(['POSITION', 'WAITER', 'ID', what, 'WAITED'], rows).trimEnd(), ...more];
}

function waits({ waits: all }: Entry): string[] {
  if (all.length === 0) return [];
  const rows = all.map(({ process, holds, waitsFor, waitedMs }) => [
    holds,
    waitsFor,
    formatProcess(process),
    formatDuration(waitedMs),
  ]);
  return ['', table(['HOLDER OF', 'WAITS FOR', 'PROCESS', 'WAITED'], rows).trimEnd()];
}

function forcedReleases(all: readonly ForcedRelease[]): string[] {
  if (all.length === 0) return [];
  const rows = all.map(({ at, by, outcome, holder, fencingToken }) => [
    at,
    outcome,
    holder ?? '-',
    String(fencingToken ?? '-'),
    by,
  ]);
  return ['', table(['RELEASED BY FORCE', 'OUTCOME', 'HOLDER', 'TOKEN', 'BY'], rows).trimEnd()];
}
