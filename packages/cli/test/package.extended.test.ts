/** Installs the packed tarball into an empty project. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type RedisProcess, startServer, temporaryFolder } from '../../testkit/src/index.ts';

const PACKAGE = fileURLToPath(new URL('../../../', import.meta.url));
const { version } = JSON.parse(readFileSync(join(PACKAGE, 'package.json'), 'utf8')) as { version: string };
const project = temporaryFolder();
const installed = join(project, 'node_modules/holdfast');
let server: RedisProcess;
let packed: string;

const execute = (command: string, ...args: string[]) =>
  execFileSync(command, args, {
    cwd: project,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, REDIS_URL: server.url, npm_config_cache: join(project, 'cache') },
  });

beforeAll(async () => {
  server = await startServer();
  const output = execFileSync('npm', ['pack', '--json', '--ignore-scripts', '--pack-destination', project], {
    cwd: PACKAGE,
    encoding: 'utf8',
  });
  const [{ filename }] = JSON.parse(output) as [{ filename: string }];
  packed = filename;
  writeFileSync(join(project, 'package.json'), '{ "private": true }');
  // The package has no dependencies, so this works offline.
  execute('npm', 'install', '--offline', '--no-audit', '--no-fund', join(project, filename));
}, 300_000);
afterAll(() => server?.shutdown());

test('contains only the required files and the bundled licences', () => {
  const files = readdirSync(installed, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => relative(installed, join(parentPath, name)));
  const kinds = {
    about: /^(LICENSE|[A-Z]+\.md|package\.json)$/,
    manual: /^docs\/.*\.(md|png|svg)$/,
    examples: /^examples\/(recipes\/)?[\w-]+\.md$/,
    linkedFromManual:
      /^(spec\/README\.md|packages\/((bench\/results|lab|review)\/README\.md|holdfast\/src\/lua\/.*\.lua))$/,
    library: /^packages\/holdfast\/bundle\/[a-z0-9-]+\.c?js$/,
    types: /^packages\/holdfast\/bundle\/types\/.*\.d\.c?ts$/,
    program: /^packages\/cli\/(bin\/holdfast\.js|man\/holdfast\.1|bundle\/([\w-]+\.js|LICENSES\.txt))$/,
    reviewer: /^packages\/review\/(drawings\.json|bundle\/(main\.js|web-tree-sitter\.wasm|LICENSES\.txt))$/,
    grammars: /^packages\/review\/grammars\/([a-z]+\.wasm\.br|LICENSES\.txt)$/,
  };
  for (const kind of Object.values(kinds)) expect(files.some((file) => kind.test(file))).toBe(true);
  expect(files.filter((file) => !Object.values(kinds).some((kind) => kind.test(file)))).toEqual([]);
  const licences = readFileSync(join(installed, 'packages/cli/bundle/LICENSES.txt'), 'utf8');
  for (const name of ['ioredis', 'commander', 'fast-string-truncated-width'])
    expect(licences).toMatch(new RegExp(`^${name} \\d`, 'm'));
  expect(readdirSync(join(project, 'node_modules')).filter((name) => !name.startsWith('.'))).toEqual([
    'holdfast',
  ]);
  expect(existsSync(join(installed, 'node_modules'))).toBe(false);
});

test('runs through npx and directly', () => {
  const npx = (...args: string[]) => execute('npx', '--no-install', 'holdfast', ...args);
  expect(npx('--version')).toBe(`${version}\n`);
  expect(npx('run', 'x', '--', 'echo', 'mine')).toBe('mine\n');
  const program = join(project, 'node_modules/.bin/holdfast');
  for (const subcommand of ['ls', 'audit', 'doctor'])
    expect(() => JSON.parse(execute(program, subcommand, '--json'))).not.toThrow();
}, 60_000);

test('a global install includes the man page', () => {
  execute(
    'npm',
    'install',
    '--offline',
    '--global',
    '--prefix',
    join(project, 'global'),
    join(project, packed),
  );
  expect(existsSync(join(project, 'global/share/man/man1/holdfast.1'))).toBe(true);
});

describe('the reviewer', { timeout: 60_000 }, () => {
  /** A lock without an expiry for each grammar, in the order of a report. */
  const LOCKS = {
    'lock.cs': 'class A { bool Lock(IDatabase db) => db.StringSet("lock", "1", when: When.NotExists); }',
    'lock.go': 'package a\nfunc Lock() bool { return rdb.SetNX(ctx, "lock", 1, 0).Val() }',
    'lock.java': 'class A { boolean lock() { return jedis.setnx("lock", "1") == 1; } }',
    'lock.js': "export const lock = () => redis.setnx('lock', 1);",
    'lock.kt': 'fun lock(): Boolean {\n  return jedis.setnx("lock", "1") == 1L\n}',
    'lock.lua': "return redis.call('SETNX', KEYS[1], ARGV[1])",
    'lock.php': "<?php function lock($redis) { return $redis->setnx('lock', 1); }",
    'lock.py': "def lock():\n    return redis.setnx('lock', 1)",
    'lock.rb': "def lock\n  redis.setnx('lock', 1)\nend",
    'lock.ts': "export const lock = (): Promise<number> => redis.setnx('lock', 1);",
    'lock.tsx': "export const lock = (): Promise<number> => redis.setnx('lock', 1);",
  };
  const review = (...args: string[]): string =>
    execute(join(project, 'node_modules/.bin/holdfast'), 'review', ...args);
  const read = (file: string): string => readFileSync(join(project, file), 'utf8');

  beforeAll(() => {
    mkdirSync(join(project, 'src'));
    for (const [file, code] of Object.entries(LOCKS)) writeFileSync(join(project, 'src', file), `${code}\n`);
  });

  test('reads every language, and lists the inventory as JSON', () => {
    expect(JSON.parse(review('src', '--inventory', '--json'))).toMatchObject(
      Object.keys(LOCKS).map((file) => ({ file: `src/${file}`, kind: 'lock' })),
    );
    const grammars = readdirSync(join(installed, 'packages/review/grammars'));
    expect(grammars.filter((file) => file.endsWith('.br'))).toHaveLength(Object.keys(LOCKS).length);
  });

  test('prints a report whose closing command writes the HTML page', () => {
    const report = review('src/lock.py');
    expect(report).toContain('src/lock.py:2');
    execute('sh', '-c', /run:\n(.*)\n$/s.exec(report)?.[1] ?? '');
    expect(read('holdfast-review.html')).toContain('<svg class="sequence"');
  });

  test('prints the inventory as text, and the findings as JSON', () => {
    expect(review('src/lock.py', '--inventory')).toContain('src/lock.py:2');
    expect(JSON.parse(review('src/lock.py', '--json'))).toMatchObject([{ line: 2, fault: 'no-expiry' }]);
  });

  test("writes SARIF and fails the build, with the commands of its page's workflow", () => {
    const page = read('node_modules/holdfast/packages/review/README.md');
    const [sarif = '', check = ''] = page.match(/(?<=- run: )npx .*/g) ?? [];
    execute('sh', '-c', sarif);
    expect(JSON.parse(read('locks.sarif')).runs[0].results).toContainEqual(
      expect.objectContaining({ ruleId: 'no-expiry' }),
    );
    // Those findings are only likely, so it takes a certain one to fail the build.
    expect(execute('sh', '-c', check)).toContain('src/lock.py:2');
    const job =
      "def job():\n    if redis.setnx('lock:job', 1):\n        work()\n        redis.delete('lock:job')";
    writeFileSync(join(project, 'src/job.py'), job);
    expect(() => execute('sh', '-c', check)).toThrow(
      expect.objectContaining({ status: 1, stdout: expect.stringContaining('src/lock.py:2') }),
    );
  });

  test('has the licence of each grammar and of each bundled package', () => {
    const licensed = (folder: string): string[] =>
      read(`node_modules/holdfast/packages/review/${folder}/LICENSES.txt`)
        .split('\n----\n\n')
        .filter((text) => /Copyright \(c\) .*Permission is hereby granted/s.test(text))
        .map((text) => text.slice(0, text.indexOf(' ')));
    expect(licensed('bundle')).toEqual([
      '@exodus/bytes',
      'commander',
      'fast-string-truncated-width',
      'fast-string-width',
      'fast-wrap-ansi',
      'ignore',
      'picomatch',
      'web-tree-sitter',
    ]);
    const needed = readdirSync(join(installed, 'packages/review/grammars'))
      .filter((file) => file.endsWith('.br'))
      .map((file) => file.replace('.wasm.br', '').replace('csharp', 'c-sharp').replace('tsx', 'typescript'));
    expect(new Set(licensed('grammars').map((name) => name.replace(/^.*tree-sitter-/, '')))).toEqual(
      new Set([...needed, 'wasm']), // @vscode/tree-sitter-wasm
    );
  });
});

test('explains how to get missing optional packages', () => {
  const program = join(project, 'node_modules/.bin/holdfast');
  expect(() => execute(program, 'lab')).toThrow(/@holdfast\/lab is not installed/);
  const { scripts } = JSON.parse(readFileSync(join(PACKAGE, 'package.json'), 'utf8'));
  for (const [subcommand, script] of Object.entries({ lab: 'lab', bench: 'bench' })) {
    expect(() => execute(program, subcommand)).toThrow(`npm ci && npm run ${script} -- `);
    expect(scripts).toHaveProperty(script);
  }
});
