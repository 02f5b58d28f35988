/** The command that a report suggests for seeing how its bugs fail. */
import { isAbsolute, relative } from 'node:path';
import { PROGRAM } from './own-files.ts';

/**
 * It names the program by its path: `holdfast` may not be on the PATH, and `npx` would fetch a missing
 * package.
 */
export function diagramCommand(
  paths: readonly string[],
  exclude: readonly string[],
  includeTests: boolean,
): string {
  const local = relative('.', PROGRAM);
  return [
    'node',
    local.startsWith('..') || isAbsolute(local) ? PROGRAM : local,
    ...paths.map((path) => (path.startsWith('-') ? `./${path}` : path)),
    ...exclude.flatMap((glob) => ['--exclude', glob]),
    ...(includeTests ? ['--include-tests'] : []),
    '--html',
    'holdfast-review.html',
  ]
    .map(quoted)
    .join(' ');
}

function quoted(word: string): string {
  if (/^[\w@+=:,./-]+$/.test(word)) return word;
  return process.platform === 'win32' ? `"${word}"` : `'${word.replaceAll("'", "'\\''")}'`;
}
