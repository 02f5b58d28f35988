/** The terminal report, with code excerpts. */

import { styleText } from 'node:util';
import type { DetailedFinding } from '../finding.ts';
import { EXTEND, RELEASE } from '../rules/explain.ts';
import type { Scan } from '../scan.ts';
import { caveatSections, inventorySections, type Section } from './inventory.ts';
import { caveats, printable, summary } from './summary.ts';

type Format = Extract<Parameters<typeof styleText>[0], string>;
const paint = (format: Format, text: string) => styleText(format, text, { stream: process.stdout });

export function terminal(scan: Scan): string {
  const { findings } = scan;
  const scripts = [
    ...(findings.some(({ fix }) => fix.includes('RELEASE')) ? [`RELEASE = "${RELEASE}"`] : []),
    ...(findings.some(({ fix }) => fix.includes('EXTEND')) ? [`EXTEND = "${EXTEND}"`] : []),
  ];
  const legend = scripts.length > 0 ? ['Lua scripts:', ...scripts.map((one) => `  ${one}`), ''] : [];
  return [
    ...findings.flatMap(block),
    ...legend,
    ...caveatSections(scan).flatMap(list),
    ...coloured(scan),
    '',
  ].join('\n');
}

export function terminalInventory(scan: Scan): string {
  return [...inventorySections(scan).flatMap(list), ...coloured(scan), ''].join('\n');
}

function list({ title, rows }: Section): string[] {
  return [paint('bold', `${title}:`), ...rows.map((row) => `  ${row}`), ''];
}

function block({
  file,
  line,
  fault,
  sure,
  title,
  why,
  fix,
  shown,
  code,
  context,
}: DetailedFinding): string[] {
  const width = String(code.at(-1)?.line ?? line).length;
  return [
    `${paint('bold', `${printable(file)}:${line}`)}  ${paint('red', title)}  ${paint('dim', `(${fault}, ${sure}${context ? `, ${context}` : ''})`)}`,
    ...code.map(({ line: at, text }) => {
      const row = `${at === line ? '>' : ' '} ${String(at).padStart(width)} | ${printable(text)}`;
      return at === line ? row : paint('dim', row);
    }),
    `  why: ${why}`,
    `  fix: ${fix}`,
    `  see: ${shown}`,
    '',
  ];
}

function coloured(scan: Scan): string[] {
  const [first = '', ...rest] = summary(scan);
  return [
    paint(scan.findings.length > 0 ? 'red' : caveats(scan).length > 0 ? 'yellow' : 'green', first),
    ...rest.map((one) => paint('dim', one)),
  ];
}
