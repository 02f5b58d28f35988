/**
 * The packed library as its users get it: types in every module mode, `import` and `require`. (packages/cli
 * tests the program in it, and that it has nothing else.)
 */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../testkit/src/index.ts';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const run = promisify(execFile);

const PROGRAM = `
import { Holdfast, LeaseLostError, type Lease } from 'holdfast';
const holdfast = Holdfast.inMemory();
const name: Promise<string> = holdfast.lock('x').use((lease: Lease) => lease.name);
// Forwarded options may be undefined.
export const passOn = (signal?: AbortSignal, ttlMs?: number) => holdfast.lock('x', { ttlMs }).acquire({ signal });
export const query = (): Promise<number> => holdfast.lock('x').use((): PromiseLike<number> => Promise.resolve(1));
export const lost = (error: unknown) => error instanceof LeaseLostError && error.reason;
void name.then(console.log).then(() => holdfast.close());
`;

const MODES = [
  { title: 'node16, ES module', file: 'a.mts', options: { module: 'node16' } },
  { title: 'node16, CommonJS', file: 'a.cts', options: { module: 'node16' } },
  { title: 'nodenext, ES module', file: 'a.mts', options: { module: 'nodenext' } },
  { title: 'nodenext, CommonJS', file: 'a.cts', options: { module: 'nodenext' } },
  { title: 'bundler', file: 'a.ts', options: { module: 'esnext', moduleResolution: 'bundler' } },
];

describe('the packed library', () => {
  let folder: string;

  beforeAll(async () => {
    folder = temporaryFolder();
    const target = join(folder, 'node_modules/holdfast');
    mkdirSync(target, { recursive: true });
    const pack = ['pack', '--pack-destination', folder, '--ignore-scripts'];
    await run('npm', pack, { cwd: ROOT });
    const [tarball = ''] = readdirSync(folder).filter((file) => file.endsWith('.tgz'));
    await run('tar', ['-xzf', join(folder, tarball), '-C', target, '--strip-components=1']);
    symlinkSync(join(ROOT, 'node_modules/@types'), join(folder, 'node_modules/@types'));
  });

  it.each(MODES)('resolves its types with $title', { tags: ['extended'] }, async ({ file, options }) => {
    const project = temporaryFolder(folder);
    writeFileSync(join(project, file), PROGRAM);
    writeFileSync(join(project, 'package.json'), '{}');
    const strict = {
      strict: true,
      exactOptionalPropertyTypes: true,
      noEmit: true,
      types: ['node'],
      lib: ['es2023', 'esnext.disposable'],
      ...options,
    };
    writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions: strict, files: [file] }));
    await run(process.execPath, [join(ROOT, 'node_modules/typescript/bin/tsc'), '-p', project]).catch(
      (error: { stdout: string }) => {
        throw new Error(error.stdout);
      },
    );
  });

  it('has one declaration of each class for import and require, and none that no entry point reaches', () => {
    const types = join(folder, 'node_modules/holdfast/packages/holdfast/bundle/types');
    const files = readdirSync(types, { recursive: true, encoding: 'utf8' });
    const declaring = (text: string) =>
      files.filter((file) => file.includes('.d.') && readFileSync(join(types, file), 'utf8').includes(text));
    expect(declaring('declare class LeaseLostError ')).toEqual(['errors.d.cts']);
    // The dashboard's page.
    expect(declaring('declare const PAGE')).toEqual([]);
  });

  describe('includes the manual', () => {
    const installed = (...path: string[]) => join(folder, 'node_modules/holdfast', ...path);
    /** The first group of every match of `pattern`, in the installed files whose names match `names`. */
    const found = (names: RegExp, pattern: RegExp) =>
      readdirSync(installed(), { recursive: true, encoding: 'utf8' })
        .filter((file) => names.test(file))
        .flatMap((file) =>
          [...readFileSync(installed(file), 'utf8').matchAll(pattern)].map(([, path = '']) => ({
            file,
            path,
          })),
        );

    it('so that every relative link and image in its pages leads to an installed file', () => {
      const links = found(/\.md$/, /(?:\]\(|\bsrc(?:set)?=")(?!\w+:)([\w./-]+)[#)"]/g);
      expect(links).toContainEqual({ file: 'README.md', path: 'docs/start/locks.md' });
      expect(links.filter(({ file, path }) => !existsSync(installed(dirname(file), path)))).toEqual([]);
    });

    it('whose pages, like the messages, the help and the man page, never let npx download Holdfast', () => {
      // The name is not ours on npm, so npx would run somebody else's package.
      const commands = found(/\.(md|c?js|d\.c?ts|1)$/, /npx\s+((?:\\?-\S+\s+)*)@?holdfast/g);
      expect(commands.map(({ file }) => file)).toContain('docs/tools/cli.md');
      expect(commands.filter(({ path: flags }) => !/-no(\\?-install)?\s/.test(flags))).toEqual([]);
    });

    it('so that every page that a message or a doc comment names is installed', () => {
      const mentions = found(/\.(c?js|d\.c?ts|1)$/, /(?<![\w/])(docs\/[\w/-]+\.md)/g);
      expect(mentions.map(({ path }) => path)).toContain('docs/stack/adapters.md');
      expect(mentions.filter(({ path }) => !existsSync(installed(path)))).toEqual([]);
    });
  });

  it('shares its classes and state among its entries, by import and by require', async () => {
    const program = `
      import { createRequire } from 'node:module';
      import { AcquireTimeoutError, Holdfast } from 'holdfast';
      import * as lock from 'holdfast/lock';
      const require = createRequire(import.meta.url);
      const same = [
        lock.AcquireTimeoutError === AcquireTimeoutError,
        Holdfast.inMemory() instanceof lock.Holdfast,
        require('holdfast').Holdfast === Holdfast,
        require('holdfast/lock').Holdfast === lock.Holdfast,
      ];
      console.log(same.join());`;
    writeFileSync(join(folder, 'shared.mjs'), program);
    const { stdout } = await run(process.execPath, [join(folder, 'shared.mjs')]);
    expect(stdout).toBe('true,true,true,true\n');
  });

  it('loads nothing of the command line or the reviewer, and no entry refers to them', async () => {
    const program = `import('holdfast').then(() => require('./node_modules/holdfast/packages/holdfast/bundle/index.cjs'))`;
    const env = { ...process.env, NODE_DEBUG: 'esm,module' };
    const { stderr } = await run(process.execPath, ['-e', program], { cwd: folder, env, maxBuffer: 1e8 });
    expect(new Set(stderr.match(/(?<=node_modules\/holdfast\/packages\/)\w+/g))).toEqual(
      new Set(['holdfast']),
    );

    const bundle = join(folder, 'node_modules/holdfast/packages/holdfast/bundle');
    const referring = readdirSync(bundle)
      .filter((file) => /\.c?js$/.test(file))
      .filter((file) => /\/(cli|review)\/|\.wasm/.test(readFileSync(join(bundle, file), 'utf8')));
    expect(referring).toEqual([]);
  });

  it.each([
    ['import', 'b.mjs', `import { Holdfast } from 'holdfast';`],
    ['require', 'b.cjs', `const { Holdfast } = require('holdfast');`],
    [
      'the CommonJS build',
      'c.cjs',
      `const { Holdfast } = require('./node_modules/holdfast/packages/holdfast/bundle/index.cjs');`,
    ],
  ])('runs by %s, with nothing on stderr', async (_, file, load) => {
    const use = `const h = Holdfast.inMemory(); h.lock('x').use((l) => console.log(l.name)).then(() => h.close());`;
    writeFileSync(join(folder, file), `${load}\n${use}`);
    const { stdout, stderr } = await run(process.execPath, [join(folder, file)], { timeout: 10_000 });
    expect(stdout).toBe('x\n');
    expect(stderr.replace(/\(node:\d+\) ExperimentalWarning: .*require\(\).*\n.*\n?/s, '')).toBe('');
  });
});
