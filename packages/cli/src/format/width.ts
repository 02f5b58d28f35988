/** Measures display width: CJK characters and emoji take two columns, escape sequences none. */
import truncatedWidth from 'fast-string-truncated-width';

export function widthOf(text: string): number {
  return truncatedWidth(text).width;
}

/** Truncates with an ellipsis, and resets any open colour. */
export function truncate(text: string, columns: number): string {
  const { truncated, ellipsed, index } = truncatedWidth(text, { limit: columns, ellipsis: '…' });
  if (!truncated) return text;
  const reset = text.includes('\u001b') ? '\u001b[0m' : '';
  return `${text.slice(0, index)}${ellipsed ? '…' : ''}${reset}`;
}

/** Replaces the middle of plain text that is wider than `columns` with an ellipsis. */
export function truncateMiddle(text: string, columns: number): string {
  if (widthOf(text) <= columns) return text;
  const head = truncate(text, Math.ceil(columns / 2));
  let tail = '';
  for (const { segment } of [...new Intl.Segmenter().segment(text)].reverse()) {
    if (widthOf(head + segment + tail) > columns) break;
    tail = segment + tail;
  }
  return head + tail;
}
