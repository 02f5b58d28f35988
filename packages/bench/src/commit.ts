/** Which code a run measures. The version in package.json changes only at a release. */
import { execFileSync } from 'node:child_process';

const ROOT = new URL('../../../', import.meta.url);

/**
 * The abbreviated hash of HEAD, with `-dirty` if a package has uncommitted changes. Saved results do not
 * count as changes. `undefined` outside a git checkout.
 */
export function currentCommit(cwd: string | URL = ROOT): string | undefined {
  const git = (...args: string[]) =>
    execFileSync('git', args, { cwd, encoding: 'utf8', stdio: 'pipe' }).trim();
  try {
    const changes = git('status', '--porcelain', '--', 'packages', ':!packages/bench/results');
    return `${git('rev-parse', '--short', 'HEAD')}${changes === '' ? '' : '-dirty'}`;
  } catch {
    return undefined;
  }
}
