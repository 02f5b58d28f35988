/** Saves the results, one file per part, and regenerates the docs from them. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import type { Result } from '../run.ts';
import { freezeTable, PLOT_FILE } from './freeze.ts';
import { freezePlot } from './freeze-plot.ts';
import { fullReport } from './markdown.ts';
import { fillPage } from './page.ts';

const RESULTS = new URL('../../results/', import.meta.url);
const PAGE = new URL('../../../../docs/internals/benchmarks.md', import.meta.url);

const fileOf = (part: string) => new URL(`${part}.json`, RESULTS);

/** Parts that have failed or were not run keep their previous results. */
export function save(result: Result, order: readonly string[]): void {
  mkdirSync(RESULTS, { recursive: true });
  for (const part of result.parts.filter(({ failed }) => failed === undefined))
    writeFileSync(fileOf(part.id), `${JSON.stringify({ ...result, parts: [part] }, null, 1)}\n`);
  for (const [file, text] of generatedFiles(savedResults(order))) writeFileSync(file, text);
}

/** Redraws the page's plot, if this run has measured the freeze. */
export async function savePlot(result: Result): Promise<void> {
  const table = freezeTable(result.parts.flatMap(({ tables }) => tables));
  if (table !== undefined) writeFileSync(new URL(PLOT_FILE, PAGE), `${await freezePlot(table)}\n`);
}

/** One result for each of these parts that has been saved. */
export function savedResults(order: readonly string[]): Result[] {
  const files = order.map(fileOf).filter((file) => existsSync(file));
  return files.map((file) => JSON.parse(readFileSync(file, 'utf8')) as Result);
}

export function generatedFiles(results: readonly Result[]): [file: URL, text: string][] {
  return [
    [PAGE, fillPage(readFileSync(PAGE, 'utf8'), results)],
    [new URL('README.md', RESULTS), fullReport(results)],
  ];
}
