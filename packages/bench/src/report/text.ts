/** The results for a terminal. */
import { styleText } from 'node:util';
import Table from 'cli-table3';
import { isMet, type Table as Measured, type Target } from '../part.ts';
import type { PartResult, Result } from '../run.ts';
import { figureText, hasPeers, targetCells, verdictOf } from './figures.ts';
import { headlineOf } from './headline.ts';
import { legendOf } from './noise.ts';

export function textOf(result: Result): string {
  const { server, node, cores } = result.machine;
  const noise = result.quick ? '; smoke test, the figures are not meaningful' : '';
  const targets = result.parts.flatMap(({ tables }) => tables.flatMap(({ aims }) => aims.map(targetText)));
  const summary = targets.length === 0 ? [] : [['Targets', ...targets].join('\n')];
  const headline = headlineOf(result.parts.flatMap(({ tables }) => tables));
  if (headline.rows.length > 0)
    summary.push(`${gridText(headline.head, headline.rows)}\n${legendOf(headline.rows)}`);
  return [`${server}, Node ${node}, ${cores} cores${noise}`, ...result.parts.map(partText), ...summary].join(
    '\n\n',
  );
}

function partText({ id, tables, failed, unhandled }: PartResult): string {
  const broken = failed === undefined ? [] : [`${id} FAILED: ${failed}`];
  const lost =
    unhandled.length === 0 ? [] : [`${id}: ${unhandled.length} unhandled rejections: ${unhandled[0]}`];
  return [...tables.map(tableText), ...broken, ...lost].join('\n\n');
}

function gridText(head: readonly string[], rows: readonly (readonly string[])[], labels = 1): string {
  const table = new Table({
    head: [...head],
    style: { head: [], border: [], compact: true },
    colAligns: head.map((_, i) => (i < labels ? 'left' : 'right')),
  });
  for (const row of rows) table.push([...row]);
  return table.toString();
}

function tableText({ title, columns, rows }: Measured): string {
  const labels = hasPeers(rows) ? ['', 'peer'] : [''];
  const grid = gridText(
    [...labels, ...columns.map(({ label }) => label)],
    rows.map((row) => [
      row.label,
      ...(row.peer ? [row.peer] : []),
      ...columns.map((column) => figureText(row, column)),
    ]),
    labels.length,
  );
  const remarks = rows.flatMap(({ label, word }) => (word ? [`  ${label}: ${word}`] : []));
  return [title, grid, ...remarks].join('\n');
}

function targetText(aim: Target): string {
  const verdict = verdictOf(aim);
  const met = isMet(aim);
  const coloured =
    met === undefined ? verdict : styleText(met ? 'green' : 'red', verdict, { stream: process.stdout });
  const [what, reached, bound] = targetCells(aim);
  return `  ${what}: ${reached}, target ${bound}: ${coloured}`;
}
