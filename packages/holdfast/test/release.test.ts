/** A release, in a copy of this repository: what it commits, and what would be published. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { temporaryFolder } from '../../testkit/src/index.ts';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const copy = temporaryFolder();

const AUTHOR = {
  GIT_AUTHOR_NAME: 'a',
  GIT_AUTHOR_EMAIL: 'a@b',
  GIT_COMMITTER_NAME: 'a',
  GIT_COMMITTER_EMAIL: 'a@b',
};
/** Only parsed, never contacted. */
const REMOTES = [
  'https://github.com/owner/name.js',
  'https://user:secret@github.com/owner/name.js.git',
  'git@github.com:owner/name.js.git',
  'ssh://git@github.com/owner/name.js.git',
];
const run = (...[command = '', ...args]: string[]) =>
  execFileSync(command, args, {
    cwd: copy,
    encoding: 'utf8',
    stdio: 'pipe',
    env: { ...process.env, ...AUTHOR, GITHUB_REPOSITORY: '' },
  });

test('a release has its version everywhere, a heading in the changelog, and a manifest that may be published', {
  tags: ['extended'],
}, () => {
  run('git', 'clone', '--quiet', ROOT, '.');
  expect(() => run('node', 'scripts/release/release.mjs', '1.x')).toThrow(
    /expected a version such as 1\.2\.3/,
  );
  const changelog = join(copy, 'CHANGELOG.md');
  writeFileSync(changelog, '# Changelog\n\n## Unreleased\n\n- Something.\n\n## 1.0.0\n');
  run('git', 'commit', '--quiet', '--all', '--message', 'Something new');
  const today = () => new Date().toISOString().slice(0, 10);
  const began = today();
  run('node', 'scripts/release/release.mjs', '9.10.7', '--no-check');
  expect(run('git', 'describe')).toBe('v9.10.7\n');
  const { packages } = JSON.parse(readFileSync(join(copy, 'package-lock.json'), 'utf8'));
  for (const folder of ['', 'packages/cli', 'packages/review'])
    expect(packages[folder].version).toBe('9.10.7');
  expect(run('git', 'status', '--porcelain')).toBe('');
  expect(readFileSync(changelog, 'utf8')).toBeOneOf(
    [began, today()].map((date) => `# Changelog\n\n## 9.10.7 - ${date}\n\n- Something.\n\n## 1.0.0\n`),
  );
  expect(() => run('node', 'scripts/release/release.mjs', '9.8.8', '--no-check')).toThrow(
    /nothing under "Unreleased"/,
  );

  expect(() => run('node', 'scripts/release/publish-manifest.mjs', 'v9.10.7')).toThrow(
    /git remote set-url origin/,
  );
  expect(run('git', 'status', '--porcelain')).toBe('');
  for (const remote of REMOTES) {
    run('git', 'remote', 'set-url', 'origin', remote);
    run('node', 'scripts/release/publish-manifest.mjs', 'v9.10.7');
    expect(JSON.parse(readFileSync(join(copy, 'package.json'), 'utf8')), remote).toMatchObject({
      repository: { type: 'git', url: 'git+https://github.com/owner/name.js.git' },
      bugs: { url: 'https://github.com/owner/name.js/issues' },
      homepage: 'https://github.com/owner/name.js#readme',
    });
    run('git', 'checkout', '--quiet', '.');
  }

  expect(() => run('node', 'scripts/release/publish-manifest.mjs', 'v9.8.6')).toThrow(/does not match/);
  run('node', 'scripts/release/publish-manifest.mjs', 'v9.10.7');
  const manifest = JSON.parse(readFileSync(join(copy, 'package.json'), 'utf8')) as Record<string, unknown>;
  expect(manifest).toMatchObject({ name: 'holdfast', version: '9.10.7', type: 'module', license: 'MIT' });
  for (const key of ['private', 'scripts', 'workspaces', 'dependencies', 'devDependencies'])
    expect(manifest).not.toHaveProperty(key);
  const reviewer: unknown = JSON.parse(readFileSync(join(copy, 'packages/review/package.json'), 'utf8'));
  expect(reviewer).toMatchObject({ name: '@holdfast/review', version: '9.10.7' });
  expect(reviewer).toHaveProperty('repository.directory', 'packages/review');
  expect(reviewer).not.toHaveProperty('private');
});
