/** Figures as text. */
import { type Column, isMet, type Row, type Target, threeDigits } from '../part.ts';

export function figureText(row: Row, { id, digits }: Column): string {
  const value = row.figures[id];
  if (value == null) return '–';
  return value.toLocaleString('en-US', { minimumFractionDigits: digits, maximumFractionDigits: digits });
}

/** Whether each row names what it is compared with, which takes a column. */
export const hasPeers = (rows: readonly Row[]): boolean => rows.some(({ peer }) => peer !== undefined);

/** Three significant digits; more would be noise. */
export function numberText(value: number | null): string {
  if (value === null) return '–';
  return threeDigits(value).toLocaleString('en-US', { maximumFractionDigits: 3 });
}

export function verdictOf(aim: Target): string {
  const met = isMet(aim);
  if (met === undefined) return 'not measured';
  return met ? 'met' : 'MISSED';
}

/** The description, the measured value and the target. */
export function targetCells({ what, reached, aim, atLeast, unit }: Target): [string, string, string] {
  const withUnit = (text: string) => `${text} ${unit}`.trimEnd();
  return [what, withUnit(numberText(reached)), withUnit(`${atLeast ? '≥' : '≤'} ${numberText(aim)}`)];
}
