/** Measures display width: CJK characters and emoji take two columns, escape sequences none. */
import truncatedWidth from 'fast-string-truncated-width';

// biome-ignore lint/suspicious/noControlCharactersInRegex: escape sequences begin with one
const COLOUR = /(\u001b\[[\d;]*m)/;

export function widthOf(text: string): number {
  // The library gives no width to any mark, but terminals give a column to the vowel signs of Indic scripts.
  return truncatedWidth(text).width + (text.match(/\p{Mc}/gu)?.length ?? 0);
}

/**
 * Truncates with an ellipsis, and resets any open colour. The library's own truncation cuts too late in text
 * that mixes Latin with another alphabet.
 */
export function truncate(text: string, columns: number): string {
  if (widthOf(text) <= columns) return text;
  const pieces = text.split(COLOUR).flatMap((part, i) => (i % 2 === 1 ? part : graphemes(part)));
  return `${fitting(pieces, columns - 1).join('')}…${COLOUR.test(text) ? '\u001b[0m' : ''}`;
}

/** Replaces the middle of plain text that is wider than `columns` with an ellipsis. */
export function truncateMiddle(text: string, columns: number): string {
  if (widthOf(text) <= columns) return text;
  const head = truncate(text, Math.ceil(columns / 2));
  const tail = fitting(graphemes(text).reverse(), columns - widthOf(head));
  return head + tail.reverse().join('');
}

function graphemes(text: string): string[] {
  return Array.from(new Intl.Segmenter().segment(text), ({ segment }) => segment);
}

/** The leading pieces that fit into `columns`. */
function fitting(pieces: readonly string[], columns: number): string[] {
  let used = 0;
  return pieces.filter((piece) => {
    used += widthOf(piece);
    return used <= columns;
  });
}
