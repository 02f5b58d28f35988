/** Finds the source files to review, respecting .gitignore. */

import { execFile } from 'node:child_process';
import { lstat, readdir, realpath, stat } from 'node:fs/promises';
import { basename, extname, join, normalize, relative, sep } from 'node:path';
import { promisify } from 'node:util';
import type { Language } from '../syntax/code.ts';
import { type Context, contextOf } from './context.ts';
import { globToRegExp } from './exclude.ts';
import { vendoredFolderOf } from './foreign.ts';

const run = promisify(execFile);

const LANGUAGES: Readonly<Record<string, Language>> = {
  '.js': 'javascript',
  '.cjs': 'javascript',
  '.mjs': 'javascript',
  '.jsx': 'javascript',
  '.ts': 'typescript',
  '.cts': 'typescript',
  '.mts': 'typescript',
  '.tsx': 'tsx',
  '.py': 'python',
  '.java': 'java',
  '.kt': 'kotlin',
  '.kts': 'kotlin',
  '.go': 'go',
  '.php': 'php',
  '.rb': 'ruby',
  '.rake': 'ruby',
  '.cs': 'csharp',
  '.lua': 'lua',
};

/** Source code that there is no parser for. */
const UNSUPPORTED =
  /\.(vue|svelte|astro|coffee|rs|scala|groovy|clj|exs?|erl|c|cc|cpp|swift|dart|fs|vb|pl|pm|sh|bash)$/i;

/** Dependencies and build output, skipped outside a git repository. */
const IGNORED_DIRECTORIES = new Set([
  'node_modules',
  'dist',
  'build',
  'target',
  'bin',
  'obj',
  'venv',
  '__pycache__',
]);

function languageOf(path: string): Language | undefined {
  return LANGUAGES[extname(path).toLowerCase()];
}

export class UsageError extends Error {}

export interface SourceFile {
  readonly path: string;
  readonly language: Language;
  readonly context: Context | undefined;
  /** It was named on the command line, so it is reviewed even if it is generated or large. */
  readonly named: boolean;
}

/** Sorted and deduplicated, even with overlapping paths or symlink cycles. */
export async function findFiles(
  paths: readonly string[],
  exclude: readonly string[],
): Promise<{ files: SourceFile[]; unsupported: string[]; vendored: string[] }> {
  const vendored = new Map<string, string>();
  const unsupported = new Set<string>();
  const found = new Map<string, SourceFile>();
  const excluded = exclude.map(globToRegExp);
  for (const path of paths) {
    const stats = await stat(path).catch((error: NodeJS.ErrnoException) => {
      throw new UsageError(
        error.code === 'ENOENT'
          ? `${path}: no such file or directory`
          : `${path} cannot be read: ${error.code ?? error.message}`,
      );
    });
    if (!stats.isDirectory() && languageOf(path) === undefined)
      throw new UsageError(`${path}: unsupported file type (supported: ${Object.keys(LANGUAGES).join(' ')})`);
    const named = !stats.isDirectory();
    const files = named ? [path] : ((await listWithGit(path)) ?? (await walkDirectory(path)));
    for (const file of files) {
      const language = languageOf(file);
      if (language === undefined && !UNSUPPORTED.test(file)) continue;
      const spellings = [relative(path, file) || basename(file), relative('.', file), file].map((one) =>
        one.split(sep).join('/'),
      );
      if (
        excluded.some((pattern) =>
          spellings.slice(0, pattern.source.startsWith('^') ? 3 : 1).some((one) => pattern.test(one)),
        )
      )
        continue;
      const folder = vendoredFolderOf(spellings[0] ?? file);
      if (folder !== undefined) {
        vendored.set(file, join(path, folder));
        continue;
      }
      if (language === undefined) {
        unsupported.add(file);
        continue;
      }
      const real = await realpath(file).catch(() => undefined);
      if (real === undefined) continue;
      const first = found.get(real) ?? {
        path: file,
        language,
        context: contextOf(spellings[0] ?? file),
        named,
      };
      found.set(real, { ...first, named: named || first.named });
    }
  }
  const files = [...found.values()].sort((a, b) => (a.path < b.path ? -1 : 1));
  // Another of the paths may have named a vendored folder or file.
  for (const { path } of files) vendored.delete(normalize(path));
  return { files, unsupported: [...unsupported].sort(), vendored: [...new Set(vendored.values())].sort() };
}

async function listWithGit(folder: string): Promise<string[] | undefined> {
  const args = ['-C', folder, 'ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const listed = await run('git', args, { maxBuffer: 1 << 28 }).catch(() => undefined);
  // A folder that git ignores as a whole was named on purpose.
  if (listed === undefined || listed.stdout === '') return undefined;
  return listed.stdout
    .split('\0')
    .filter((file) => file !== '')
    .map((file) => join(folder, file));
}

async function walkDirectory(folder: string): Promise<string[]> {
  const entries = await readdir(folder).catch(() => []);
  const files: string[] = [];
  for (const name of entries) {
    const path = join(folder, name);
    const stats = await lstat(path).catch(() => undefined);
    // Directory symlinks are not followed, since they may form a cycle.
    if (stats?.isDirectory() && !IGNORED_DIRECTORIES.has(name) && !name.startsWith('.'))
      files.push(...(await walkDirectory(path)));
    else if (stats?.isFile() || stats?.isSymbolicLink()) files.push(path);
  }
  return files;
}
