/** What was reviewed, and what was left out. */

import type { Skipped } from '../files/read.ts';
import type { InventoryEntry } from '../finding.ts';
import { ENDLESS_FLAG_REASONS } from '../inventory/flags.ts';
import type { Scan } from '../scan.ts';
import { isSilenced } from '../silence/doubts.ts';
import { bugsOf } from './bugs.ts';
import { unreadFiles, unreadFolders } from './unread.ts';

/** Control and bidirectional formatting characters, which could disguise source text. */
const CONTROL_CHARACTERS = /[\p{Cc}\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu;

export function printable(text: string): string {
  return text.replace(/\t/g, '  ').replace(CONTROL_CHARACTERS, '\ufffd');
}

/** `1,234`. Loading the number formats of `Intl` would slow down every run. */
const grouped = (count: number): string => String(count).replace(/\B(?=(\d{3})+$)/g, ',');

const pluralise = (count: number, one: string, plural = `${one}s`) =>
  `${grouped(count)} ${count === 1 ? one : plural}`;

/** The entries that count: no silenced possible locks, and those in tests and examples only on request. */
function entries({ inventory, includeTests }: Scan, status: InventoryEntry['status']): InventoryEntry[] {
  return ranked(
    inventory.filter(
      (entry) =>
        entry.status === status &&
        (status === 'judged' || !entry.silenced) &&
        (includeTests || !entry.context),
    ),
  );
}

/** The locks with a note that no comment silences. */
export const openNotes = (scan: Scan): InventoryEntry[] =>
  entries(scan, 'judged').filter((one) => one.note && !isSilenced(scan.silencedDoubts, 'note', one));

/** The locks with an unknown timeout that no comment silences. */
export const openTimeouts = (scan: Scan): InventoryEntry[] =>
  entries(scan, 'judged').filter(
    (one) => one.timeout === 'unknown' && !isSilenced(scan.silencedDoubts, 'unknown-timeout', one),
  );

export const isEndless = ({ reason }: InventoryEntry): boolean => ENDLESS_FLAG_REASONS.includes(reason ?? '');

/** Flags without a timeout first, then the likeliest locks, otherwise in the given order. */
export function ranked(all: readonly InventoryEntry[]): InventoryEntry[] {
  const rank = (entry: InventoryEntry): number =>
    isEndless(entry) ? -1 : ['high', 'medium', 'low'].indexOf(entry.priority ?? 'low');
  return all.toSorted((a, b) => rank(a) - rank(b));
}

/** The key is given an expiry, but a crash can get around it. */
export function mayNeverExpire({ timeout, faults }: InventoryEntry): boolean {
  return (
    timeout === 'yes' &&
    faults.some((fault) =>
      /^(no-expiry|expiry-in-second-step|ttl-check-never-true|semaphore-leak)$/.test(fault),
    )
  );
}

function reviewed(judged: readonly InventoryEntry[]): string {
  const locks = judged.filter(({ kind }) => kind === 'lock').length;
  const semaphores = judged.length - locks;
  const counted = [
    ...(locks > 0 || semaphores === 0 ? [pluralise(locks, 'lock')] : []),
    ...(semaphores > 0 ? [pluralise(semaphores, 'semaphore')] : []),
  ];
  const [endless = 0, unknown = 0] = ['no', 'unknown'].map(
    (wanted) => judged.filter(({ timeout }) => timeout === wanted).length,
  );
  const unsafe = judged.filter(mayNeverExpire).length;
  const timeouts = [
    ...(endless > 0 ? [`${pluralise(endless, 'has', 'have')} no timeout`] : []),
    ...(unsafe > 0 ? [`${grouped(unsafe)} may never expire`] : []),
    ...(unknown > 0 ? [`${pluralise(unknown, 'has', 'have')} an unknown timeout`] : []),
  ];
  if (timeouts.length === 0 && judged.length > 0)
    timeouts.push(judged.length === 1 ? 'it has a timeout' : 'all have a timeout');
  return [`${counted.join(' and ')} reviewed`, ...timeouts].join(', ');
}

/** The caveats that qualify an empty list of findings. */
export function caveats(scan: Scan): string[] {
  const possible = scan.inventory.filter(
    ({ status, silenced }) => status === 'not-understood' && !silenced,
  ).length;
  const inTests = possible - entries(scan, 'not-understood').length;
  const unknown = openTimeouts(scan).length;
  const noted = openNotes(scan).length;
  return [
    ...(possible > 0
      ? [
          `${pluralise(possible, 'possible lock')} not understood${inTests > 0 ? ` (${inTests} in tests and examples)` : ''}`,
        ]
      : []),
    ...(noted > 0 ? [`${pluralise(noted, 'lock')} with a note`] : []),
    ...(unknown > 0 ? [`${pluralise(unknown, 'timeout')} not traced`] : []),
    ...(scan.inTests.length > 0
      ? [`${pluralise(bugsOf(scan.inTests).length, 'bug')} in tests and examples`]
      : []),
  ];
}

export function skippedFolders({ unlisted }: Scan): string[] {
  return [...unlisted].map(
    ([why, all]) => `${pluralise(all.length, 'folder')} skipped: ${why} (${all.map(printable).join(', ')})`,
  );
}

/** No doubt names these files, although they may be somebody's source code. */
const ALWAYS_NAMED: readonly Skipped[] = ['binary', 'in .gitignore'];

export function summary(scan: Scan): string[] {
  const { skipped, vendored, broken, missingReasons } = scan;
  const rest = [
    ...[...skipped].map(
      ([why, all]) =>
        `${pluralise(all.length, 'file')} skipped: ${why}${all.length <= 3 || ALWAYS_NAMED.includes(why) ? ` (${all.map(printable).join(', ')})` : ''}`,
    ),
    ...(vendored.length > 0
      ? [
          `${pluralise(vendored.length, 'vendored folder')} skipped (${vendored.map(printable).join(', ')}); name one to review it`,
        ]
      : []),
    ...skippedFolders(scan),
    ...broken.map((file) => `${printable(file)}: only partially parsed, in code that may concern a lock`),
    ...missingReasons.map(
      (place) => `${printable(place)}: holdfast-ignore takes effect only with a reason after the rule name`,
    ),
    ...misspeltComments(scan),
  ];
  return [headline(scan), ...rest];
}

export function misspeltComments({ misspelt }: Scan): string[] {
  return misspelt.map(
    (place) =>
      `${printable(place)}: this comment silences nothing; write "holdfast-ignore <name>: <reason>" on or above the line, with a name such as no-owner or possible-lock`,
  );
}

/** Why the review is inconclusive. `doubts.ts` has the places. */
export function inconclusiveReasons(scan: Scan): string[] {
  const unread = unreadFiles(scan).length;
  const missing = unreadFolders(scan).length;
  return [
    ...caveats(scan),
    ...(unread > 0 ? [`${pluralise(unread, 'file')} not read completely`] : []),
    ...(missing > 0 ? [`${pluralise(missing, 'folder')} not read`] : []),
    ...(scan.files === 0 ? ['no source files found'] : []),
  ];
}

function headline(scan: Scan): string {
  const { findings, files, lines } = scan;
  const judged = entries(scan, 'judged');
  const locks = reviewed(judged);
  const size = `${pluralise(files, 'file')} (${pluralise(lines, 'line')})`;
  const ignored = scan.silenced.length + scan.silencedDoubts.length;
  const silenced = ignored > 0 ? `, ${ignored} silenced` : '';
  const open = inconclusiveReasons(scan).join(', ');
  if (findings.length === 0 && judged.length === 0 && open === '') {
    const hasTestLock = scan.inventory.some(({ status }) => status === 'judged');
    const where = hasTestLock ? ' outside tests and examples' : '';
    return `${locks}. No locks found${where}${silenced} in ${size}. The reviewer can miss a lock that is a flag without NX.`;
  }
  if (findings.length === 0)
    return open === ''
      ? `${locks}. No bugs found${silenced} in ${size}.`
      : `${locks}. The review of ${size} is inconclusive: ${open}${silenced}.`;
  const bugs = bugsOf(findings).length;
  const places = bugs < findings.length ? ` (${findings.length} findings)` : '';
  return `${locks}. ${pluralise(bugs, 'bug')} found${places}${silenced} in ${size}${open && `; ${open}`}.`;
}
