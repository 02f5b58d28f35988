/** Formats borderless, kubectl-style tables. */
import { visible } from './printable.ts';
import { widthOf } from './width.ts';

/** A wider cell overflows its column. Padding all other rows to match it would fill the screen with spaces. */
const MAX_ALIGNED_WIDTH = 512;

export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const lines = [head, ...rows.map((row) => row.map(visible))].map((cells) =>
    cells.map((text) => ({ text, width: widthOf(text) })),
  );
  const widths = head.map((_, column) =>
    lines
      .map((cells) => cells[column]?.width ?? 0)
      .reduce((max, width) => (width > MAX_ALIGNED_WIDTH ? max : Math.max(max, width)), 0),
  );
  const padded = lines.map((cells) =>
    cells.map(({ text, width }, column) => text + ' '.repeat(Math.max(0, (widths[column] ?? 0) - width))),
  );
  return padded.map((cells) => `${cells.join('  ').trimEnd()}\n`).join('');
}

export function jsonDocument(value: unknown): string {
  return `${JSON.stringify(value, null, 2)}\n`;
}
