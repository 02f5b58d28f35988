/** Prints the result of a scenario on a terminal. */
import { bad, dim, good, paint, wrap } from '@holdfast/example-common';
import Table from 'cli-table3';
import { countsOf, shownHeading, toneOf, verdictOf } from '../report/format.ts';
import type { ScenarioReport, StepReport, Trace } from '../report/report.ts';
import { legendOf, type Row, rowsOf } from '../report/sequence.ts';
import { screenWidth } from './screen.ts';

export function stepHeading({ id, name, about }: Omit<StepReport, 'scenarios'>): string {
  return `${paint('bold', `Step ${id}: ${name}`)}\n${wrap(about, screenWidth()).join('\n')}\n\n`;
}

export function scenarioText(scenario: ScenarioReport): string {
  const { name, about, shown } = scenario;
  const text = [
    paint('bold', name),
    ...wrap(about, screenWidth() - 2).map(dim),
    ...resultLines(scenario),
    ...(shown ? ['', ...shownText(scenario, shown)] : []),
  ];
  return `${text.map((line) => `  ${line}`.trimEnd()).join('\n')}\n\n`;
}

const TONES = { good, bad, dim, found: (text: string) => paint('yellow', text) };

function resultLines(scenario: ScenarioReport): string[] {
  const [counts, verdict] = [countsOf(scenario), verdictOf(scenario)];
  const tone = TONES[toneOf(scenario)];
  if (scenario.skipped === undefined) return [`${counts}: ${tone(verdict)}`];
  // The reason can be the output of a compiler, which has several long lines.
  return wrap(`${counts}: ${verdict}`.replace(/\s+/g, ' '), screenWidth() - 2).map(tone);
}

function shownText(scenario: ScenarioReport, shown: Trace): string[] {
  const rows = rowsOf(scenario, shown);
  const heading = wrap(shownHeading(scenario, shown), screenWidth() - 2);
  const legend = legendOf(rows);
  return [...heading, ...sequence(scenario, rows).split('\n'), ...(legend ? [dim(legend)] : [])];
}

/** A table with a column for each actor, with what it does, and one for the keys. */
function sequence({ actors, scripted }: ScenarioReport, rows: readonly Row[]): string {
  // Actors that never do anything get narrow columns.
  const busy = actors.filter(({ name }) => rows.some(({ actor }) => actor === name)).length;
  const idle = actors.length - busy;
  const cell = Math.floor((screenWidth() - 8 - idle * 12) / (busy + 1)) - 2;
  const heads = actors.map(({ name, clockAheadMs }) => name + clockText(clockAheadMs));
  const head = (text: string) => wrap(text, cell).map((line) => paint('underline', line));
  const table = new Table({
    head: [
      '',
      ...[...heads, scripted ? 'events and changes' : 'server: changed keys'].map((text) =>
        head(text).join('\n'),
      ),
    ],
    style: { head: [], border: [], 'padding-left': 0, 'padding-right': 2 },
    chars: NO_LINES,
  });
  rows.forEach((row, i) => {
    const own = ownLines(row, cell);
    const cells = actors.map(({ name }) => (name === row.actor ? own.join('\n') : ''));
    // Events that concern no actor are shown in the column of the keys.
    const keys = [...(row.actor === undefined ? own : []), ...keyLines(row, cell)];
    table.push([dim(String(i + 1)), ...cells, keys.join('\n')]);
  });
  return table.toString();
}

function clockText(aheadMs: number): string {
  if (aheadMs === 0) return '';
  return ` (clock ${Math.abs(aheadMs)} ms ${aheadMs > 0 ? 'ahead' : 'behind'})`;
}

function ownLines({ kind, what, reply, enters, leaves, wrong }: Row, width: number): string[] {
  const unusual = kind === 'crash' || kind === 'time' || kind === 'event';
  const said = wrap(what, width).map((line) => (unusual ? paint('yellow', line) : line));
  const answered = reply === '' ? [] : wrap(`→ ${reply}`, width).map(dim);
  return [
    ...said,
    ...answered,
    ...enters.flatMap((name) => wrap(`▶ ${name} starts work`, width).map((line) => paint('green', line))),
    ...(kind === 'crash' ? [] : leaves.flatMap((name) => wrap(`■ ${name} stops work`, width).map(dim))),
    ...(wrong ? wrap('✗ violation', width).map(bad) : []),
  ];
}

function keyLines({ changes }: Row, width: number): string[] {
  return changes.flatMap(({ key, value }) =>
    value === undefined ? wrap(`${key} is gone`, width).map(dim) : wrap(`${key} = ${value}`, width),
  );
}

const NO_LINES = {
  ...{ top: '', 'top-mid': '', 'top-left': '', 'top-right': '' },
  ...{ bottom: '', 'bottom-mid': '', 'bottom-left': '', 'bottom-right': '' },
  ...{ left: '', 'left-mid': '', mid: '', 'mid-mid': '', right: '', 'right-mid': '', middle: '' },
};
