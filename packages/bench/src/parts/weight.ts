/** Import time and bundle size. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { bundleSize, RESOLVE_FROM } from '../bundle-size.ts';
import { type Contender, messageOf } from '../libraries/contender.ts';
import { withDefaults } from '../libraries/index.ts';
import { type Part, type Row, rowOf, type Settings, type Table } from '../part.ts';
import { median } from '../stats.ts';

const run = promisify(execFile);
const WITHIN_MS = 20_000;

/** Timed inside a new process, since its start-up varies by more than most imports take. */
async function timeImport(name: string): Promise<number> {
  const script = `const from = performance.now(); await import('${name}'); console.log(String(performance.now() - from)); process.exit()`;
  const options = { cwd: RESOLVE_FROM, timeout: WITHIN_MS };
  return Number((await run(process.execPath, ['--input-type=module', '-e', script], options)).stdout);
}

/** The median of interleaved rounds. A package that fails to load yields its error message. */
async function importMs(packages: readonly string[], rounds: number): Promise<(number | string)[]> {
  const measured = packages.map((): number[] => []);
  const failed: (string | undefined)[] = [];
  for (let round = 0; round < rounds; round++) {
    for (const [i, name] of packages.entries()) {
      if (failed[i] !== undefined) continue;
      const ms = await timeImport(name).catch(messageOf);
      if (typeof ms === 'number') measured[i]?.push(ms);
      else failed[i] = ms.slice(0, 100);
    }
  }
  return packages.map((_, i) => failed[i] ?? median(measured[i] ?? []));
}

async function rowsOf(rounds: number): Promise<Row[]> {
  const packaged = withDefaults.flatMap((contender) =>
    contender.package ? [{ contender, name: contender.package }] : [],
  );
  const times = await importMs(
    packaged.map(({ name }) => name),
    rounds,
  );
  const rows: Row[] = [];
  for (const [i, { contender, name }] of packaged.entries())
    rows.push(await rowFor(contender, name, times[i] ?? Number.NaN));
  return rows;
}

async function rowFor(contender: Contender, name: string, time: number | string): Promise<Row> {
  const kb = await bundleSize(name).then(({ gzippedKb }) => gzippedKb, messageOf);
  const errors = [time, kb].filter((one) => typeof one === 'string');
  const numberOf = (one: number | string) => (typeof one === 'number' ? one : Number.NaN);
  return rowOf(contender, { importMs: numberOf(time), kb: numberOf(kb) }, errors.join('; '));
}

const tableOf = (rows: Row[]): Table => ({
  id: 'weight',
  title: 'Import time and size',
  columns: [
    { id: 'importMs', label: 'import, ms', digits: 1, better: 'less' },
    { id: 'kb', label: 'kB, minified + gzip', digits: 1, better: 'less' },
  ],
  rows,
  aims: [],
  notes: [
    'Includes all dependencies except the Redis client. The import time of node-redisson includes ioredis.',
  ],
});

export const weight: Part = {
  id: 'weight',
  what: 'import time and packed size',
  async run({ quick }: Settings) {
    return [tableOf(await rowsOf(quick ? 1 : 7))];
  },
};
