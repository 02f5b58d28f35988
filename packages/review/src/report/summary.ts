/** What was reviewed, and what was left out. */
import type { InventoryEntry } from '../finding.ts';
import type { Scan } from '../scan.ts';

/** Control and bidirectional formatting characters, which could disguise source text. */
const CONTROL_CHARACTERS = /[\p{Cc}\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu;

export function printable(text: string): string {
  return text.replace(/\t/g, '  ').replace(CONTROL_CHARACTERS, '\ufffd');
}

const pluralise = (count: number, one: string, plural = `${one}s`) =>
  `${count.toLocaleString('en')} ${count === 1 ? one : plural}`;

/** The entries that count: those in tests and examples only on request. */
export function entries(
  { inventory, includeTests }: Scan,
  status: InventoryEntry['status'],
): InventoryEntry[] {
  return inventory.filter((entry) => entry.status === status && (includeTests || !entry.context));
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
  const timeouts = [
    ...(endless > 0 ? [`${pluralise(endless, 'has', 'have')} no timeout`] : []),
    ...(unknown > 0 ? [`${pluralise(unknown, 'has', 'have')} an unknown timeout`] : []),
  ];
  if (timeouts.length === 0 && judged.length > 0)
    timeouts.push(judged.length === 1 ? 'it has a timeout' : 'all have a timeout');
  return [`${counted.join(' and ')} reviewed`, ...timeouts].join(', ');
}

/** The caveats that qualify an empty list of findings. */
export function caveats(scan: Scan): string[] {
  const possible = scan.inventory.filter(({ status }) => status === 'not-understood').length;
  const inTests = possible - entries(scan, 'not-understood').length;
  const noted = entries(scan, 'judged').filter(({ note }) => note).length;
  return [
    ...(possible > 0
      ? [
          `${pluralise(possible, 'possible lock')} not understood${inTests > 0 ? ` (${inTests} in tests and examples)` : ''}`,
        ]
      : []),
    ...(noted > 0 ? [`${pluralise(noted, 'lock')} with a note`] : []),
    ...(scan.inTests.length > 0 ? [`${pluralise(scan.inTests.length, 'bug')} in tests and examples`] : []),
  ];
}

export function summary(scan: Scan): string[] {
  const { findings, silenced, files, lines, skipped, broken, missingReasons } = scan;
  const open = caveats(scan).join(', ');
  const rest = [
    ...[...skipped].map(
      ([why, all]) =>
        `${pluralise(all.length, 'file')} skipped: ${why}${all.length <= 3 ? ` (${all.map(printable).join(', ')})` : ''}`,
    ),
    ...broken.map((file) => `${printable(file)}: only partially parsed; the rest was not reviewed`),
    ...missingReasons.map(
      (place) =>
        `${printable(place)}: holdfast-ignore silences a finding only with a reason after the rule name`,
    ),
  ];
  return [
    `${reviewed(entries(scan, 'judged'))}. ${findings.length === 0 ? 'No bugs found' : `${pluralise(findings.length, 'bug')} found`}${silenced.length > 0 ? `, ${silenced.length} silenced` : ''} in ${pluralise(files, 'file')} (${pluralise(lines, 'line')})${open && `${findings.length === 0 ? ', but' : ';'} ${open}`}.`,
    ...rest,
  ];
}
