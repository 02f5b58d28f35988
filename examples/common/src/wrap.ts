/* Measures and wraps text by the columns that it takes in a terminal. */
import { wrapAnsi } from 'fast-wrap-ansi';

export { default as columnsOf } from 'fast-string-width';

/** Breaks a text into lines of at most `columns`, at spaces if possible. */
export function wrap(text: string, columns: number): string[] {
  return wrapAnsi(text, columns, { hard: true }).split('\n');
}
