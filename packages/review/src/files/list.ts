/** Lists the files below a folder, and the folders that it leaves out. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { lstat, readdir, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);

export type Unlisted =
  | 'ignored by git'
  | 'hidden or build output'
  | 'symbolic link'
  | 'submodule not checked out'
  | 'not readable';

/** A file, or a folder with the reason why it was left out. */
export interface Entry {
  readonly path: string;
  readonly why?: Unlisted;
}

/** Nobody's own source code is in these, so they need no mention. */
const NO_SOURCE = /^(\.git|node_modules|__pycache__|\.?venv)$/;
/** Stands in for .gitignore outside a repository. `bin` and `build` often have source code. */
const OUTPUT = /^(\..*|dist|target|obj)$/;

export async function* list(folder: string): AsyncGenerator<Entry> {
  const names = await gitFiles(folder, '--cached');
  // It is in no repository, or git ignores it as a whole and it was named on purpose.
  if (names.length === 0) return yield* walk(folder);
  for (const name of names) yield* visit(join(folder, name, '.'), listRepository);
  for (const name of await gitFiles(folder, '--ignored', '--directory'))
    if (name.endsWith('/') && !NO_SOURCE.test(basename(name)))
      yield { path: join(folder, name, '.'), why: 'ignored by git' };
}

/** Git lists a submodule or a nested clone as one entry. */
async function* listRepository(path: string): AsyncGenerator<Entry> {
  const names = await readdir(path).catch(() => undefined);
  if (names?.length === 0) yield { path, why: 'submodule not checked out' };
  else yield* list(path);
}

async function gitFiles(folder: string, ...which: readonly string[]): Promise<string[]> {
  // A repository's own configuration could otherwise make git run a program.
  const args = ['-c', 'core.fsmonitor=', '-C', folder, 'ls-files', '-z', '--others', '--exclude-standard'];
  const listed = await run('git', [...args, ...which], { maxBuffer: 1 << 28 }).catch(() => undefined);
  return listed?.stdout.split('\0').filter((name) => name !== '' && name !== './') ?? [];
}

async function* walk(folder: string): AsyncGenerator<Entry> {
  const names = await readdir(folder).catch(() => undefined);
  if (names === undefined) yield { path: folder, why: 'not readable' };
  for (const name of names ?? []) if (!NO_SOURCE.test(name)) yield* visit(join(folder, name), walkSubfolder);
}

async function* walkSubfolder(path: string): AsyncGenerator<Entry> {
  if (OUTPUT.test(basename(path))) yield { path, why: 'hidden or build output' };
  else yield* existsSync(join(path, '.git')) ? list(path) : walk(path);
}

async function* visit(path: string, descend: typeof list): AsyncGenerator<Entry> {
  const stats = await lstat(path).catch(() => undefined);
  if (stats?.isDirectory()) yield* descend(path);
  else if (stats?.isFile()) yield { path };
  else if (stats?.isSymbolicLink()) {
    // A link to a folder may form a cycle.
    const target = await stat(path).catch(() => undefined);
    yield target?.isDirectory() ? { path, why: 'symbolic link' } : { path };
  }
}
