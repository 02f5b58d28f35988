/** Marks the figures that Holdfast's second run, the control, does not confirm. */
import { controlId } from '../libraries/contender.ts';
import { type Column, figureOf, type Row } from '../part.ts';
import { figureText } from './figures.ts';

/** Two entries of one library may differ by this factor. */
const MAX_NOISE = 1.1;
const MARK = '†';

/** Whether the figure of that row differs too much from its control's, or one of them is missing. */
export function isNoisy(rows: readonly Row[], id: string, column: Column): boolean {
  const both = [id, controlId(id)].map((one) => figureOf(rows, one, column.id));
  return !(Math.max(...both) <= MAX_NOISE * Math.min(...both));
}

/** The mark comes first, so that the digits stay aligned. */
export const markedText = (row: Row, column: Column, isMarked: boolean): string =>
  isMarked ? `${MARK} ${figureText(row, column)}` : figureText(row, column);

/** The line below a table. */
export function legendOf(cells: readonly (readonly string[])[]): string {
  return cells.flat().some((cell) => cell.startsWith(MARK))
    ? `${MARK} This figure is too noisy to rely on: Holdfast's two runs differ by more than a tenth.`
    : "Holdfast's two runs are within a tenth of each other in every row.";
}
