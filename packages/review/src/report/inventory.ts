/** The inventory and the findings in tests, as titled lists for the terminal and the page. */
import type { InventoryEntry } from '../finding.ts';
import type { Scan } from '../scan.ts';
import { entries, mayNeverExpire, pluralise, printable, ranked } from './summary.ts';

export interface Section {
  readonly title: string;
  readonly rows: readonly string[];
}

const TITLES: Readonly<Record<InventoryEntry['status'], string>> = {
  judged: 'Judged',
  'not-understood': 'Possible locks, not understood',
  'not-a-lock': 'Not a lock',
};

function row(entry: InventoryEntry): string {
  const { file, line, status, kind, key, timeout, faults, reason, note, priority, silenced, via, context } =
    entry;
  const what =
    status === 'judged' ? kind : status === 'not-a-lock' ? 'not a lock' : 'possible lock, not understood';
  const cells = [
    `${file}:${line}`,
    context && `[${context}]`,
    what,
    priority && `priority: ${priority}`,
    key.length > 60 ? `${key.slice(0, 59)}…` : key,
    status !== 'not-a-lock' && `timeout: ${mayNeverExpire(entry) ? 'not always' : timeout}`,
    faults.join(', '),
    via && `via ${via.join(', ')}`,
    (reason ?? note) && `(${reason ?? note})`,
    silenced && `silenced: ${silenced}`,
  ];
  return printable(cells.filter(Boolean).join('  '));
}

const filled = (sections: readonly Section[]): Section[] => sections.filter(({ rows }) => rows.length > 0);

export function inventorySections({ inventory }: Scan): Section[] {
  return filled(
    Object.entries(TITLES).map(([status, title]) => ({
      title,
      rows: ranked(inventory.filter((entry) => entry.status === status)).map(row),
    })),
  );
}

/** What follows the findings in every report. */
export function caveatSections(scan: Scan): Section[] {
  const possible = entries(scan, 'not-understood');
  const high = possible.filter(({ priority }) => priority === 'high');
  const rest = possible.length - high.length;
  const counted = `${pluralise(rest, high.length > 0 ? 'more possible lock' : 'possible lock')} of medium or low priority; --inventory lists ${rest === 1 ? 'it' : 'them'}`;
  return filled([
    {
      title: 'In tests and examples (--include-tests reports them in full)',
      rows: scan.inTests.map(({ file, line, context, fault }) =>
        printable(`${file}:${line}  [${context}]  ${fault}`),
      ),
    },
    {
      title: 'Notes',
      rows: entries(scan, 'judged')
        .filter(({ note }) => note)
        .map(row),
    },
    {
      title: `${TITLES['not-understood']}${high.length > 0 ? ' (silence one with the comment "holdfast-ignore possible-lock: REASON")' : ''}`,
      rows: [...high.map(row), ...(rest > 0 ? [counted] : [])],
    },
  ]);
}
