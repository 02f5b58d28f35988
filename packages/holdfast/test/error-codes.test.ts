/** Keeps docs/reference/errors.md in sync with the error and warning codes in the source. */
import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const SOURCE = new URL('../src/', import.meta.url);
const PAGE = new URL('../../../docs/reference/errors.md', import.meta.url);
const QUOTED_CODE = /(?<=['"`])(?:ERR_)?HOLDFAST_\w+(?=['"`])/g;
const COMMENT_LINE = /^\s*(?:\/\/|\/?\*).*$/gm;

const entries = readFileSync(PAGE, 'utf8')
  .split('\n')
  .filter((line) => line.startsWith('| `'))
  .map((row) => {
    const [, title, cause, remedy] = row.split('|').map((cell) => cell.trim());
    return { code: title?.match(QUOTED_CODE)?.[0], cause, remedy };
  });

test('the page lists every code in the source once, and no other', () => {
  const codes = readdirSync(SOURCE, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts'))
    .map((file) => readFileSync(new URL(file, SOURCE), 'utf8').replace(COMMENT_LINE, ''))
    .flatMap((source) => source.match(QUOTED_CODE) ?? []);
  expect(codes).toContain('HOLDFAST_LEASE_LOST');
  expect(entries.map(({ code }) => code).sort()).toEqual([...new Set(codes)].sort());
});

test('every entry has a cause and a remedy', () => {
  expect(entries.filter(({ cause, remedy }) => !cause || !remedy)).toEqual([]);
});
