/** The page's block on a freeze: the plot, the table, and which libraries recovered sooner than Holdfast. */
import type { Row, Table } from '../part.ts';
import { figureTable, remarksOf } from './markdown.ts';

/** Relative to the page. */
export const PLOT_FILE = './freeze.svg';

export const freezeTable = (tables: readonly Table[]): Table | undefined =>
  tables.find(({ id }) => id === 'freeze');

const secondsOf = ({ figures }: Row): number => figures.recoverySeconds ?? Number.POSITIVE_INFINITY;

/** The slower of Holdfast's two runs counts. */
function verdictOn(rows: readonly Row[]): string {
  const ours = Math.max(...rows.filter(({ role }) => role === 'holdfast').map(secondsOf));
  const sooner = rows.filter((row) => row.role === 'rival' && secondsOf(row) < ours);
  if (sooner.length === 0) return 'No other library recovered sooner than Holdfast.';
  return `**${sooner.map(({ label }) => label).join(' and ')} recovered sooner than Holdfast.**`;
}

/** Empty if the part has not been saved. */
export function freezeBlock(tables: readonly Table[]): string {
  const table = freezeTable(tables);
  if (table === undefined) return '';
  const { title, rows, columns } = table;
  const plot = `![${title}: the calls that each library finishes over time](${PLOT_FILE})`;
  return [plot, figureTable(rows, columns), remarksOf(rows), verdictOn(rows)].filter(Boolean).join('\n\n');
}
