/** One measurement at several sizes: a column for each, and a row for each contender. */
import type { Column } from '../../part.ts';

export const sizeColumn = (size: number, digits: number): Column => ({
  id: String(size),
  label: size.toLocaleString('en-US'),
  digits,
  better: 'less',
});
