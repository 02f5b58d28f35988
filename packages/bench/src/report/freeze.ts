/** The page's blocks on a freeze and a restart: the figures, and which libraries recovered sooner than Holdfast. */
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

function figuresOf({ rows, columns }: Table): string {
  return [figureTable(rows, columns), remarksOf(rows), verdictOn(rows)].filter(Boolean).join('\n\n');
}

/** Empty if the part has not been saved. */
export function freezeBlock(tables: readonly Table[]): string {
  const table = freezeTable(tables);
  if (table === undefined) return '';
  const plot = `![${table.title}: the calls that each library finishes over time](${PLOT_FILE})`;
  return `${plot}\n\n${figuresOf(table)}`;
}

/** Empty if the part has not been saved. */
export function restartBlock(tables: readonly Table[]): string {
  const table = tables.find(({ id }) => id === 'restart');
  return table === undefined ? '' : figuresOf(table);
}
