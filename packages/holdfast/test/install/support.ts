/**
 * What an installation needs: a packed tarball, a repository that is served as git hosts do, folders outside
 * of the checkout, and the proof that it works.
 */
import { execFile, spawn } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { downloadEnv, eventually, freePort } from '../../../testkit/src/index.ts';

export const ROOT = fileURLToPath(new URL('../../../../', import.meta.url));
const run = promisify(execFile);

/** An empty project of a user. */
export function newProject(
  below: string,
  name: string,
  files: Readonly<Record<string, string>> = {},
): string {
  const folder = join(below, name);
  mkdirSync(folder);
  for (const [file, text] of Object.entries({ 'package.json': '{ "private": true }', ...files }))
    writeFileSync(join(folder, file), text);
  return folder;
}

/** Rejects with all that the program said. */
export async function execute(
  cwd: string,
  [command = '', ...args]: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<string> {
  try {
    const options = { cwd, env: { ...downloadEnv(), ...env }, maxBuffer: 1e8 };
    return (await run(command, args, options)).stdout;
  } catch (error) {
    const { stdout, stderr } = error as { stdout: string; stderr: string };
    throw new Error(`${command} ${args.join(' ')}:\n${stdout}\n${stderr}`, { cause: error });
  }
}

/** Of what was built last. */
export async function pack(folder: string): Promise<string> {
  const options = ['--silent', '--ignore-scripts', '--pack-destination', folder];
  return join(folder, (await execute(ROOT, ['npm', 'pack', ...options])).trim());
}

export interface GitHost {
  /** Of the repository, which has the branch `fix` beside the current commit. */
  readonly url: string;
  stop(): void;
}

export async function serveRepository(folder: string, chosenPort?: number): Promise<GitHost> {
  await execute(folder, ['git', 'clone', '--quiet', ROOT, 'holdfast.git']);
  await execute(join(folder, 'holdfast.git'), ['git', 'branch', 'fix']);
  const port = chosenPort ?? (await freePort());
  const daemon = join((await execute(folder, ['git', '--exec-path'])).trim(), 'git-daemon');
  const where = ['--listen=127.0.0.1', `--port=${port}`, `--base-path=${folder}`, '--export-all'];
  // A free port may still have connections in TIME_WAIT. Unlike Node and Redis, git refuses it by default.
  const host = spawn(daemon, ['--reuseaddr', ...where], { stdio: ['ignore', 'ignore', 'inherit'] });
  const url = `git://127.0.0.1:${port}/holdfast.git`;
  await eventually(() => execute(folder, ['git', 'ls-remote', url]), { what: 'a reply from git daemon' });
  return { url, stop: () => void host.kill() };
}

/** README's first examples, word for word: with ioredis and with node-redis. */
const QUICK_STARTS = [...readFileSync(join(ROOT, 'README.md'), 'utf8').matchAll(/^```js\n(.*?)^```$/gms)]
  .slice(0, 2)
  .map((match) => match[1] ?? '');

/** What README's first page does, in a folder where the package is installed. */
export async function tryOut(project: string, redisUrl: string): Promise<string[]> {
  const env = { REDIS_URL: redisUrl };
  const said: string[] = [];
  for (const [i, code] of QUICK_STARTS.entries()) {
    writeFileSync(join(project, `quick-${i}.mjs`), code);
    said.push(await execute(project, [process.execPath, `quick-${i}.mjs`], env));
  }
  const program = join(project, 'node_modules/.bin/holdfast');
  said.push(await execute(project, [program, 'run', 'quick', '--', 'echo', 'held'], env));
  return said;
}
