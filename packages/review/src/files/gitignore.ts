/** The `.gitignore` files that apply in a folder. All paths are absolute. */
import { existsSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import ignore, { type Ignore } from 'ignore';
import { readSource } from './read.ts';

interface Gitignore {
  readonly folder: string;
  readonly patterns: Ignore;
}

/** The innermost comes first, because it overrides the others. */
export type Gitignores = readonly Gitignore[];

const OPTIONS = { ignorecase: false, allowRelativePaths: true };

export function isIgnored(gitignores: Gitignores, path: string, isFolder: boolean): boolean {
  for (const { folder, patterns } of gitignores) {
    const { ignored, unignored } = patterns.test(segments(folder, path).join('/') + (isFolder ? '/' : ''));
    if (ignored || unignored) return ignored;
  }
  return false;
}

/** @param outer those that apply in its parent. A repository starts without them. */
export function gitignoresIn(folder: string, outer: Gitignores): Gitignores {
  const inherited = isRepository(folder) ? [] : outer.map((one) => entering(one, folder, outer));
  const own = readSource(join(folder, '.gitignore'));
  return 'text' in own ? [{ folder, patterns: ignore(OPTIONS).add(own.text) }, ...inherited] : inherited;
}

/** Those that apply in the folder's parent. */
export function gitignoresAbove(folder: string): Gitignores {
  const parent = dirname(folder);
  return parent === folder || isRepository(folder) ? [] : gitignoresIn(parent, gitignoresAbove(parent));
}

/** If an inner file takes back that the folder is ignored, the outer one must not ignore all its contents. */
function entering(gitignore: Gitignore, folder: string, all: Gitignores): Gitignore {
  if (!isIgnored([gitignore], folder, true) || isIgnored(all, folder, true)) return gitignore;
  const atItsDepth = `!/${'*/'.repeat(segments(gitignore.folder, folder).length)}`;
  return { ...gitignore, patterns: ignore(OPTIONS).add(gitignore.patterns).add(atItsDepth) };
}

const segments = (from: string, to: string): string[] => relative(from, to).split(sep);
const isRepository = (folder: string): boolean => existsSync(join(folder, '.git'));
