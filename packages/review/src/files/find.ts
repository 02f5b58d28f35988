/** Finds the source files to review, respecting .gitignore. */

import { realpath, stat } from 'node:fs/promises';
import { basename, extname, join, normalize, relative, sep } from 'node:path';
import { push } from '../multimap.ts';
import type { Language } from '../syntax/code.ts';
import { type Context, contextOf } from './context.ts';
import { globToRegExp } from './exclude.ts';
import { vendoredFolderOf } from './foreign.ts';
import { type Entry, list, type Unlisted } from './list.ts';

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
): Promise<{
  files: SourceFile[];
  unsupported: string[];
  vendored: string[];
  unlisted: Map<Unlisted, string[]>;
}> {
  const folders = new Map<string, Unlisted>();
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
    const entries: Iterable<Entry> | AsyncIterable<Entry> = named ? [{ path }] : list(path);
    for await (const { path: file, why } of entries) {
      const language = languageOf(file);
      if (why === undefined && language === undefined && !UNSUPPORTED.test(file)) continue;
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
      if (why !== undefined) {
        folders.set(file, why);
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
  const unlisted = new Map<Unlisted, string[]>();
  for (const [folder, why] of folders)
    if (why === 'not readable' || paths.every((path) => relative(path, folder) !== ''))
      push(unlisted, why, folder);
  return {
    files,
    unlisted,
    unsupported: [...unsupported].sort(),
    vendored: [...new Set(vendored.values())].sort(),
  };
}
