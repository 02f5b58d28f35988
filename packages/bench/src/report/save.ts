/** Saves the results, one file per part, and regenerates the docs from them. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { LOADS } from '../parts/arrivals.ts';
import { OVERLOADS } from '../parts/overload/overload.ts';
import type { Result } from '../run.ts';
import { type LoadPoint, overloadChart, type Theme, waitChart } from './chart.ts';
import { fullReport } from './markdown.ts';
import { fillPage, tableIn } from './page.ts';

const RESULTS = new URL('../../results/', import.meta.url);
const PAGE = new URL('../../../../docs/internals/benchmarks.md', import.meta.url);

const fileOf = (part: string) => new URL(`${part}.json`, RESULTS);

/** Parts that have failed or were not run keep their previous results. */
export function save(result: Result, order: readonly string[]): void {
  for (const directory of [RESULTS, new URL('benchmarks/', PAGE)]) mkdirSync(directory, { recursive: true });
  for (const part of result.parts.filter(({ failed }) => failed === undefined))
    writeFileSync(fileOf(part.id), `${JSON.stringify({ ...result, parts: [part] }, null, 1)}\n`);
  for (const [file, text] of generatedFiles(savedResults(order))) writeFileSync(file, text);
}

/** One result for each of these parts that has been saved. */
export function savedResults(order: readonly string[]): Result[] {
  const files = order.map(fileOf).filter((file) => existsSync(file));
  return files.map((file) => JSON.parse(readFileSync(file, 'utf8')) as Result);
}

/** None if nothing has been measured. */
function chartFiles(name: string, draw: typeof waitChart, points: readonly LoadPoint[]): [URL, string][] {
  const themes: Theme[] = points.some(({ rows }) => rows.length > 0) ? ['light', 'dark'] : [];
  return themes.map((theme) => [new URL(`benchmarks/${name}-${theme}.svg`, PAGE), draw(points, theme)]);
}

export function generatedFiles(results: readonly Result[]): [file: URL, text: string][] {
  const pointsOf = (loads: readonly number[], idOf: (load: number) => string): LoadPoint[] =>
    loads.map((load) => ({ load, rows: tableIn(results, idOf(load))?.rows ?? [] }));
  const waits = pointsOf(LOADS, (load) => `arrivals-${load}-lan`);
  const overloads = pointsOf(OVERLOADS, (load) => `overload-${load}`);
  return [
    [PAGE, fillPage(readFileSync(PAGE, 'utf8'), results)],
    ...chartFiles('wait', waitChart, waits),
    ...chartFiles('overload', overloadChart, overloads),
    [new URL('README.md', RESULTS), fullReport(results)],
  ];
}
