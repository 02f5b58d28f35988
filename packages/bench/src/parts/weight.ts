/** Import time and bundle size. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';
import { build, type Rollup } from 'vite';
import { type Contender, messageOf } from '../libraries/contender.ts';
import { withDefaults } from '../libraries/index.ts';
import { type Part, type Row, rowOf, type Settings, type Table } from '../part.ts';
import { median } from '../stats.ts';

const run = promisify(execFile);
/** Packages are resolved from here. */
const HERE = fileURLToPath(new URL('../../', import.meta.url));
const CLIENTS = ['ioredis', 'redis', '@redis/client', 'iovalkey', '@valkey/valkey-glide'];
const WITHIN_MS = 20_000;

/** Timed inside a new process, since its start-up varies by more than most imports take. */
async function timeImport(name: string): Promise<number> {
  const script = `const from = performance.now(); await import('${name}'); console.log(String(performance.now() - from)); process.exit()`;
  const options = { cwd: HERE, timeout: WITHIN_MS };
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

/** Minified and compressed, in kB, without the client that the application has anyway. */
async function packedKb(name: string, folder: string): Promise<number> {
  const entry = `${folder}/${name.replace(/\W/g, '-')}.mjs`;
  // Keeps both named and default exports.
  writeFileSync(entry, `import * as all from '${name}';\nglobalThis.all = all;\n`);
  const built = await build({
    configFile: false,
    root: HERE,
    logLevel: 'silent',
    ssr: { noExternal: true, external: CLIENTS },
    build: {
      ssr: entry,
      write: false,
      minify: true,
      rollupOptions: { external: [/^node:/, ...CLIENTS] },
    },
  });
  const { output } = built as Rollup.RollupOutput;
  const code = output.map((one) => ('code' in one ? one.code : '')).join('');
  return gzipSync(code, { level: 9 }).length / 1_000;
}

async function rowsOf(rounds: number): Promise<Row[]> {
  const packaged = withDefaults.flatMap((contender) =>
    contender.package ? [{ contender, name: contender.package }] : [],
  );
  const times = await importMs(
    packaged.map(({ name }) => name),
    rounds,
  );
  const folder = mkdtempSync(`${HERE}.weight-`);
  try {
    const rows: Row[] = [];
    for (const [i, { contender, name }] of packaged.entries())
      rows.push(await rowFor(contender, times[i] ?? Number.NaN, () => packedKb(name, folder)));
    return rows;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

async function rowFor(
  contender: Contender,
  time: number | string,
  packed: () => Promise<number>,
): Promise<Row> {
  const kb = await packed().catch(messageOf);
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
