/** The places that make a review inconclusive, each with what to check. Every format lists these. */
import type { InventoryEntry } from '../finding.ts';
import { isTextOnlyNote } from '../rules/judge-by-text.ts';
import type { Scan } from '../scan.ts';
import { isEndless, openNotes, openTimeouts, ranked } from './summary.ts';
import { unreadPlaces } from './unread.ts';

export interface Doubt {
  readonly kind: 'endless' | 'test' | 'note' | 'timeout' | 'possible' | 'unread';
  readonly file: string;
  /** Absent if it concerns a whole file or folder. */
  readonly line?: number;
  readonly reason: string;
  /** What the reader should do, in full sentences. */
  readonly check: string;
  readonly entry?: InventoryEntry | undefined;
}

const CHECKS = {
  endless: 'Check whether it keeps work from running twice. If so, replace it with a lock that expires.',
  test: 'Check that the lock is misused on purpose.',
  note: 'Check the code that the note describes: only a holder may do the work and release the lock.',
  timeout: 'Check that every caller and every setting gives it a positive expiry.',
  possible: 'Check whether it is a lock, and if so, that it expires and that only its holder releases it.',
};

const TEXT_ONLY_CHECK =
  'Check that it reaches Redis as it is written, and that its callers act on the reply.';

export function doubtsOf(scan: Scan): Doubt[] {
  const { inventory, inTests } = scan;
  const about = (entry: InventoryEntry, kind: keyof typeof CHECKS, reason = ''): Doubt => ({
    kind,
    file: entry.file,
    line: entry.line,
    reason,
    check:
      (kind === 'timeout' && entry.check) ||
      (kind === 'note' && isTextOnlyNote(reason) ? TEXT_ONLY_CHECK : CHECKS[kind]),
    entry,
  });
  const possible = ranked(
    inventory.filter(({ status, silenced }) => status === 'not-understood' && !silenced),
  );
  return [
    ...possible.filter(isEndless).map((one) => about(one, 'endless', one.reason)),
    ...inTests.map(
      ({ file, line, context, fault, lock }): Doubt => ({
        kind: 'test',
        file,
        line,
        reason: `[${context}]  ${fault}`,
        check: CHECKS.test,
        entry: inventory.find((one) => `${one.file}:${one.line}` === lock),
      }),
    ),
    ...openNotes(scan).map((one) => about(one, 'note', one.note)),
    ...openTimeouts(scan).map((one) => about(one, 'timeout', one.key)),
    ...possible.filter((one) => !isEndless(one)).map((one) => about(one, 'possible', one.reason)),
    ...unreadPlaces(scan).map((place): Doubt => ({ kind: 'unread', ...place })),
  ];
}

export const placeOf = ({ file, line }: Doubt): string => (line === undefined ? file : `${file}:${line}`);

const LABELS: Readonly<Record<Doubt['kind'], string>> = {
  endless: 'Possible lock without a timeout',
  test: 'Bug outside production code',
  note: 'Note',
  timeout: 'Unknown timeout',
  possible: 'Possible lock, not understood',
  unread: 'Not read completely',
};

export const messageOf = ({ kind, reason, check }: Doubt): string => `${LABELS[kind]}: ${reason}. ${check}`;

/** The inventory with a `check` for each doubt. Unread code stays out, since programs would count it as a lock. */
export function inventoryWithChecks(scan: Scan): InventoryEntry[] {
  const doubts = doubtsOf(scan);
  return scan.inventory.map((entry) => {
    const checks = new Set(doubts.filter((one) => one.entry === entry).map(({ check }) => check));
    return checks.size > 0 ? { ...entry, check: [...checks].join(' ') } : entry;
  });
}
