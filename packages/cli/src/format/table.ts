/** Formats borderless, kubectl-style tables. */
import { visible } from './printable.ts';
import { widthOf } from './width.ts';

export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const lines = [head, ...rows.map((row) => row.map(visible))].map((cells) =>
    cells.map((text) => ({ text, width: widthOf(text) })),
  );
  const widths = head.map((_, column) =>
    lines.reduce((max, cells) => Math.max(max, cells[column]?.width ?? 0), 0),
  );
  const padded = lines.map((cells) =>
    cells.map(({ text, width }, column) => text + ' '.repeat((widths[column] ?? width) - width)),
  );
  return padded.map((cells) => `${cells.join('  ').trimEnd()}\n`).join('');
}

export function jsonDocument(value: unknown): string {
  return `${JSON.stringify(value, null, 2)}\n`;
}
