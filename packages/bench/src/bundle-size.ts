/** What a package adds to an application's bundle. The benchmark and the size budget both measure this. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { build, type Rollup } from 'vite';

/** Packages are resolved from here. */
const RESOLVE_FROM: string = fileURLToPath(new URL('../', import.meta.url));
const CLIENTS = ['ioredis', 'redis', '@redis/client', 'iovalkey', '@valkey/valkey-glide'];

export interface BundleSize {
  readonly minifiedKb: number;
  readonly gzippedKb: number;
}

/** The size of all the exports of `name`, without the client that the application has anyway. */
export async function bundleSize(name: string): Promise<BundleSize> {
  const folder = mkdtempSync(`${RESOLVE_FROM}.weight-`);
  try {
    const entry = `${folder}/entry.mjs`;
    // Keeps both named and default exports.
    writeFileSync(entry, `import * as all from '${name}';\nglobalThis.all = all;\n`);
    const code = await minified(entry);
    return {
      minifiedKb: Buffer.byteLength(code) / 1_000,
      gzippedKb: gzipSync(code, { level: 9 }).length / 1_000,
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

async function minified(entry: string): Promise<string> {
  const built = await build({
    configFile: false,
    root: RESOLVE_FROM,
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
  return output.map((one) => ('code' in one ? one.code : '')).join('');
}
