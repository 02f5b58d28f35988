/**
 * VitePress has its own lock file outside the workspaces, so that `npm ci` and an install from git skip it.
 */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

export const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
export const TOOLS = join(ROOT, 'packages/site/tools');

const run = promisify(execFile);

/** Does nothing if the lock file is unchanged since the last install. */
export async function installTools(): Promise<void> {
  const lock = readFileSync(join(TOOLS, 'package-lock.json'), 'utf8');
  const marker = join(TOOLS, 'node_modules/.installed');
  if (existsSync(marker) && readFileSync(marker, 'utf8') === lock) return;
  console.error('Installing VitePress…');
  await run('npm', ['ci', '--ignore-scripts', '--include=dev', '--loglevel=error'], { cwd: TOOLS });
  writeFileSync(marker, lock);
}

export async function runVitePress(args: readonly string[]): Promise<void> {
  const env = { ...process.env, NODE_ENV: 'production' };
  const { stderr } = await run(join(TOOLS, 'node_modules/.bin/vitepress'), args, { cwd: TOOLS, env });
  process.stderr.write(stderr);
}
