/** Fits text into the width of a terminal. */

const DEFAULT_COLUMNS = 80;
const MIN_COLUMNS = 40;

export function columnsOf({ columns }: Pick<NodeJS.WriteStream, 'columns'>): number {
  return Math.max(MIN_COLUMNS, columns || Number(process.env.COLUMNS) || DEFAULT_COLUMNS);
}

/** The width for text that may contain a path. Programs search piped output for paths, so it has no limit. */
export function pathColumnsOf(stream: Pick<NodeJS.WriteStream, 'columns' | 'isTTY'>): number {
  return stream.isTTY ? columnsOf(stream) : Number.POSITIVE_INFINITY;
}

const WIDE =
  /[\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\uffe0-\uffe6\u{20000}-\u{3fffd}\p{Emoji_Presentation}]/u;

/** The longest start of the text that fits. East Asian characters and emoji take two columns. */
function fitting(text: string, columns: number): string {
  let [length, width] = [0, 0];
  for (const sign of text) {
    width += WIDE.test(sign) ? 2 : 1;
    if (width > columns) break;
    length += sign.length;
  }
  return text.slice(0, length);
}

export const fits = (text: string, columns: number): boolean =>
  text.length * 2 <= columns || fitting(text, columns) === text;

export function truncated(text: string, columns: number): string {
  return fits(text, columns) ? text : `${fitting(text, columns - 1)}…`;
}

/** Breaks between cells (two spaces) or words, else after a slash. Further lines start with `indent`. */
export function wrapped(text: string, columns: number, indent = ''): string[] {
  const lines: string[] = [];
  let rest = text.trimEnd();
  while (!fits(rest, columns)) {
    const head = fitting(rest, columns);
    const start = rest.search(/\S/);
    const ends = [
      rest.lastIndexOf('  ', head.length),
      rest.lastIndexOf(' ', head.length),
      head.lastIndexOf('/') + 1,
    ];
    // A break that leaves most of the line empty is still better than one within a word.
    const end = ends.find((at) => at > columns / 3) ?? ends.find((at) => at > start + 1) ?? head.length;
    lines.push(rest.slice(0, end).trimEnd());
    rest = indent + rest.slice(end).trimStart();
  }
  return [...lines, rest];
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
