// @module-tag nightly
/** `@holdfast/review` beside `holdfast`, in a project that has nothing else. (packages/cli tests `holdfast` alone.) */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryFolder } from '../../../testkit/src/index.ts';
import { execute, newProject, pack, ROOT } from './support.ts';

const folder = temporaryFolder();

test('an installed reviewer replaces the bundled one, and both find what the one in the repository finds', {
  timeout: 600_000,
}, async () => {
  const reviewer = await execute(ROOT, [
    'npm',
    'pack',
    './packages/review',
    '--silent',
    '--pack-destination',
    folder,
  ]);
  const project = newProject(folder, 'project', {
    'lock.js': 'export const lock = (name) => redis.setnx(name, 1);',
  });
  await execute(project, [
    'npm',
    'install',
    '--no-audit',
    '--no-fund',
    await pack(folder),
    join(folder, reviewer.trim()),
  ]);
  const review = (...args: string[]): Promise<string> =>
    execute(project, [join(project, 'node_modules/.bin/holdfast'), 'review', ...args]);

  expect(JSON.parse(await review('--json', '--html', 'locks.html'))).toMatchObject([
    { file: 'lock.js', line: 1, fault: 'no-expiry' },
  ]);
  expect(readFileSync(join(project, 'locks.html'), 'utf8')).toContain('<svg');

  const [, hint = ''] = /run:\n(.*)\n$/s.exec(await review()) ?? [];
  expect(hint).toContain('node_modules/@holdfast/review/');
  await execute(project, ['sh', '-c', hint]);
  expect(readFileSync(join(project, 'holdfast-review.html'), 'utf8')).toContain('<svg');

  // Files in all nine languages, so that a missing grammar shows.
  const cases = join(ROOT, 'packages/review/test/cases');
  const built = [process.execPath, join(ROOT, 'packages/review/dist/main.js'), cases];
  // The closing command names the program by its path.
  const withoutHint = (report: string): string => report.replace(/run:\n.*\n$/s, '');
  const expected = withoutHint(await execute(project, built));
  expect(withoutHint(await review(cases))).toBe(expected);
  expect(await execute(project, ['npx', '--no', 'holdfast-review', 'lock.js'])).toContain('lock.js:1');

  rmSync(join(project, 'node_modules/@holdfast'), { recursive: true });
  const bundled = await review(cases);
  expect(bundled).toContain('node_modules/holdfast/packages/review/bundle/');
  expect(withoutHint(bundled)).toBe(expected);
});
