import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryFolder } from '../../testkit/src/index.ts';
import { currentCommit } from '../src/commit.ts';

test('names the commit, and marks changed code but not saved results', () => {
  const cwd = temporaryFolder();
  const settings = ['user.name=Test', 'user.email=test@example.com', 'commit.gpgSign=false'];
  const git = (...args: string[]) =>
    execFileSync('git', [...settings.flatMap((one) => ['-c', one]), ...args], {
      cwd,
      encoding: 'utf8',
    }).trim();
  git('init', '--quiet');
  expect(currentCommit(cwd)).toBeUndefined();

  mkdirSync(join(cwd, 'packages/bench/results'), { recursive: true });
  writeFileSync(join(cwd, 'packages/bench/code.ts'), 'old');
  git('add', '.');
  git('commit', '--quiet', '--message', 'First');
  const head = git('rev-parse', '--short', 'HEAD');
  writeFileSync(join(cwd, 'packages/bench/results/part.json'), '{}');
  expect(currentCommit(cwd)).toBe(head);

  writeFileSync(join(cwd, 'packages/bench/code.ts'), 'new');
  expect(currentCommit(cwd)).toBe(`${head}-dirty`);
});
