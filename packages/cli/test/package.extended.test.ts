/** Installs the packed tarball into an empty project. */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type RedisProcess, startServer } from '../../testkit/src/index.ts';
import { folder } from './support/cli.ts';

const PACKAGE = fileURLToPath(new URL('../../../', import.meta.url));
const { version } = JSON.parse(readFileSync(join(PACKAGE, 'package.json'), 'utf8')) as { version: string };
const project = folder();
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
    linkedFromManual:
      /^(spec\/README\.md|packages\/(bench\/results\/README\.md|holdfast\/src\/lua\/.*\.lua))$/,
    library: /^packages\/holdfast\/bundle\/[a-z0-9-]+\.c?js$/,
    types: /^packages\/holdfast\/bundle\/types\/.*\.d\.c?ts$/,
    program: /^packages\/cli\/(bin\/holdfast\.js|man\/holdfast\.1|bundle\/([\w-]+\.js|LICENSES\.txt))$/,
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

test('explains how to get missing optional packages', () => {
  const program = join(project, 'node_modules/.bin/holdfast');
  expect(() => execute(program, 'lab')).toThrow(/@holdfast\/lab is not installed/);
  expect(() => execute(program, 'review')).toThrow(/npm pack .*npm install --save-dev /);
  const { scripts } = JSON.parse(readFileSync(join(PACKAGE, 'package.json'), 'utf8'));
  for (const [subcommand, script] of Object.entries({ lab: 'lab', bench: 'bench' })) {
    expect(() => execute(program, subcommand)).toThrow(`npm ci && npm run ${script} -- `);
    expect(scripts).toHaveProperty(script);
  }
});
