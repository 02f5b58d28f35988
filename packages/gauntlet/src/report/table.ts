/** Prints the table at the end of a run, with a line for each fault. */
import { styleText } from 'node:util';
import Table from 'cli-table3';
import type { ScenarioResult } from '../run.ts';
import { type Hits, type Outcome, type Status, statusOf } from '../scenarios/scenario.ts';
import { bound, formatHandOff } from './text.ts';

const HEAD = ['scenario', 'fault', 'hits', 'needed', 'acquired', 'violations', 'longest hand-off', ''];
const VIOLATIONS = HEAD.indexOf('violations');
const LABELS: Readonly<Record<Status, string>> = {
  held: 'held',
  violated: 'VIOLATED',
  inconclusive: 'INCONCLUSIVE',
};

export function tableOf(all: readonly ScenarioResult[]): string {
  const table = new Table({
    head: HEAD,
    style: { head: [], border: [], compact: true },
    colAligns: ['left', 'left', 'right', 'right', 'right', 'left', 'right', 'left'],
    colWidths: [null, 44, null, null, null, null, null, null],
    wordWrap: true,
  });
  for (const { scenario, outcomes } of all)
    for (const outcome of outcomes) table.push(...rows(scenario.id, outcome));
  return table.toString();
}

function rows(id: string, outcome: Outcome): string[][] {
  const [first, ...others] = outcome.hits;
  const shared = [String(outcome.acquisitions)];
  const control = id === 'controls';
  const lines = [row(`${id}: ${outcome.what}`, first, outcome, shared, formatStatus(outcome, control))];
  for (const hits of others) lines.push(row('', hits, outcome, [''], ''));
  // For a control, the violations that were found are its hits, so the column for violations stays empty.
  return control ? lines.map((cells) => cells.with(VIOLATIONS, '')) : lines;
}

function row(
  what: string,
  hits: Hits | undefined,
  outcome: Outcome,
  acquired: string[],
  label: string,
): string[] {
  if (hits === undefined) return [what, '', '', '', ...acquired, '', '', label];
  const numbers = [hits.fault, String(hits.hits), String(hits.wanted)];
  return [
    what,
    ...numbers,
    ...acquired,
    bound(hits, outcome.violations.length),
    formatHandOff(outcome),
    label,
  ];
}

function formatStatus(outcome: Outcome, control: boolean): string {
  const status = statusOf(outcome);
  const label = control && status === 'held' ? 'found' : LABELS[status];
  return styleText(status === 'held' ? 'green' : 'red', label, { stream: process.stdout });
}
