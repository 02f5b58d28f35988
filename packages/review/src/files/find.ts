/** Finds the source files to review, respecting .gitignore. */

import { existsSync, realpathSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { basename, extname, join, normalize, relative, resolve, sep } from 'node:path';
import { push } from '../multimap.ts';
import type { Language } from '../syntax/code.ts';
import { type Context, contextOf } from './context.ts';
import { type Spellings, without } from './exclude.ts';
import { vendoredFolderOf } from './foreign.ts';
import { type Entry, list, type Unlisted } from './list.ts';
import { languageOfScript } from './shebang.ts';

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

function languageOf(path: string): Language | 'unsupported' | undefined {
  return LANGUAGES[extname(path).toLowerCase()] ?? (UNSUPPORTED.test(path) ? 'unsupported' : undefined);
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
  /** The source files that a `.gitignore` matches. */
  ignored: string[];
  unlisted: Map<Unlisted, string[]>;
}> {
  const folders = new Map<string, Unlisted>();
  const vendored = new Map<string, string>();
  const unsupported = new Set<string>();
  const found = new Map<string, SourceFile>();
  const ignored = new Map<string, string>();
  for (const path of paths) {
    for await (const { path: file, why, isIgnored, inside, named, language } of entriesUnder(path, exclude)) {
      const folder = vendoredFolderOf(inside);
      if (folder !== undefined) vendored.set(file, join(path, folder));
      else if (why !== undefined) folders.set(file, why);
      else if (isIgnored) ignored.set(resolve(file), file);
      else if (language === undefined || language === 'unsupported') unsupported.add(file);
      else addOnce(found, { path: file, language, context: contextOf(inside), named });
    }
  }
  const files = [...found.values()].sort((a, b) => (a.path < b.path ? -1 : 1));
  // Another of the paths may have named what was skipped.
  for (const { path } of files) {
    vendored.delete(normalize(path));
    ignored.delete(resolve(path));
  }
  const unlisted = new Map<Unlisted, string[]>();
  for (const [folder, why] of folders)
    if (why === 'not readable' || paths.every((path) => relative(path, folder) !== ''))
      push(unlisted, why, folder);
  return {
    files,
    unlisted,
    ignored: [...ignored.values()].sort(),
    unsupported: [...unsupported].sort(),
    vendored: [...new Set(vendored.values())].sort(),
  };
}

interface FoundEntry extends Entry {
  /** The path relative to the one on the command line, with forward slashes. */
  readonly inside: string;
  readonly named: boolean;
  readonly language: Language | 'unsupported' | undefined;
}

/** The source files and unlisted folders at one path of the command line, without the excluded ones. */
async function* entriesUnder(path: string, exclude: readonly string[]): AsyncGenerator<FoundEntry> {
  const stats = await stat(path).catch((error: NodeJS.ErrnoException) => {
    throw new UsageError(
      error.code === 'ENOENT'
        ? `${path}: no such file or directory`
        : `${path} cannot be read: ${error.code ?? error.message}`,
    );
  });
  const named = !stats.isDirectory();
  const ownLanguage = named ? (languageOf(path) ?? (await languageOfScript(path))) : undefined;
  if (named && (ownLanguage === undefined || ownLanguage === 'unsupported'))
    throw new UsageError(
      `${path}: unsupported file type (supported: ${Object.keys(LANGUAGES).join(' ')}, or a shebang for one of these languages)`,
    );
  const listed: Entry[] = named ? [{ path }] : await list(path);
  const entries = listed
    .filter(({ path: file, why }) => named || why || languageOf(file) || extname(file) === '')
    .map((entry) => ({ ...entry, spellings: spellingsOf(entry.path, path) }));
  for (const { spellings, ...entry } of exclude.reduce(without, entries)) {
    const { path: file, why } = entry;
    const [inside] = spellings;
    const known = ownLanguage ?? languageOf(file);
    const mayBeScript = why === undefined && known === undefined;
    if (mayBeScript && vendoredFolderOf(inside) !== undefined) continue;
    const language = mayBeScript ? await languageOfScript(file) : known;
    if (!mayBeScript || language !== undefined) yield { ...entry, inside, named, language };
  }
}

/** An anchored pattern may also start at the working directory, or spell the path as it was given. */
const spellingsOf = (file: string, root: string): Spellings => [
  withSlashes(relative(root, file) || basename(file)),
  withSlashes(relative('.', file)),
  withSlashes(file),
];

const withSlashes = (path: string): string => path.split(sep).join('/');

/** `found` is keyed by real path, so a file that is reached twice keeps its first spelling with an extension. */
function addOnce(found: Map<string, SourceFile>, file: SourceFile): void {
  if (!existsSync(file.path)) return;
  const real = realpathSync.native(file.path);
  const first = found.get(real) ?? file;
  const isLink = extname(first.path) === '' && extname(file.path) !== '';
  found.set(real, { ...(isLink ? file : first), named: file.named || first.named });
}
