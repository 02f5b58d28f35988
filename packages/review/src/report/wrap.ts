/** Fits text into the width of a terminal. */
import widthOf from 'fast-string-width';
import { wrapAnsi } from 'fast-wrap-ansi';

const DEFAULT_COLUMNS = 80;
const MIN_COLUMNS = 40;

export function columnsOf({ columns }: Pick<NodeJS.WriteStream, 'columns'>): number {
  return Math.max(MIN_COLUMNS, columns || Number(process.env.COLUMNS) || DEFAULT_COLUMNS);
}

/** The width for text that may contain a path. Programs search piped output for paths, so it has no limit. */
export function pathColumnsOf(stream: Pick<NodeJS.WriteStream, 'columns' | 'isTTY'>): number {
  return stream.isTTY ? columnsOf(stream) : Number.POSITIVE_INFINITY;
}

export const fits = (text: string, columns: number): boolean => widthOf(text) <= columns;

/** A line of minified code may have a megabyte, of which only the start has to be wrapped. */
const MAX_CODE_UNITS_PER_COLUMN = 8;

export function truncated(text: string, columns: number): string {
  if (fits(text, columns)) return text;
  const start = text.slice(0, columns * MAX_CODE_UNITS_PER_COLUMN);
  return `${wrapAnsi(start, columns - 1, { hard: true, wordWrap: false, trim: false }).split('\n')[0]}…`;
}

/** The first line keeps its own indentation, and further lines start with `indent`. */
export function wrapped(text: string, columns: number, indent = ''): string[] {
  if (fits(text.trimEnd(), columns)) return [text.trimEnd()];
  const own = text.slice(0, text.search(/\S/));
  return wrapAnsi(text, columns - Math.max(own.length, indent.length), { hard: true })
    .split('\n')
    .map((line, i) => (i === 0 ? own : indent) + line);
}

/** A command for a POSIX shell, with line continuations, so that it can still be pasted. */
export function wrappedCommand(command: string, columns: number): string[] {
  const lines: string[] = [];
  let line = '';
  for (const word of command.match(/(?:'[^']*'|\\.|\S)+/g) ?? []) {
    // There has to be room for a closing quote and the backslash.
    const room = columns - 2;
    if (line !== '' && !fits(`${line} ${word}`, room)) {
      lines.push(`${line} \\`);
      line = '';
    }
    line += line === '' ? '  ' : ' ';
    let isQuoted = false;
    for (const [sign] of word.matchAll(/'\\''|./gu)) {
      if (!fits(line + sign, room)) {
        const quote = isQuoted ? "'" : '';
        lines.push(`${line}${quote}\\`);
        line = quote;
      }
      line += sign;
      if (sign === "'") isQuoted = !isQuoted;
    }
  }
  return [...lines, line];
}
