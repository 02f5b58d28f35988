import { spawnSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

const VITEST = join(dirname(createRequire(import.meta.url).resolve('vitest/package.json')), 'vitest.mjs');
const FIXTURES = fileURLToPath(new URL('./fixtures/', import.meta.url));
const REPORTER = fileURLToPath(new URL('../src/vitest-reporter.ts', import.meta.url));
const PROGRESS = fileURLToPath(new URL('../src/progress-reporter.ts', import.meta.url));

function run(fixture: string, ...options: string[]) {
  const args = ['run', '--root', FIXTURES, '--config', 'vitest.fixture.config.mjs', fixture, ...options];
  const reporters = ['--reporter', PROGRESS, '--reporter', REPORTER];
  return spawnSync(process.execPath, [VITEST, ...args, ...reporters], { encoding: 'utf8' });
}

function lastLines(fixture: string, ...options: string[]): string[] {
  const lines = run(fixture, ...options)
    .stdout.trimEnd()
    .split('\n');
  return [
    ...lines.filter((line) => /^(FAILED:|UNFINISHED:|NOT RUN: pass\S+|Of Vitest's) /.test(line)),
    ...lines.slice(-1),
  ];
}

test.each([
  ['pass', ['NOT RUN: pass.fixture.mjs: is skipped', '1 passed, 0 failed, 2 skipped']],
  [
    'hang',
    ['UNFINISHED: hang.fixture.mjs', 'UNFINISHED: hang.fixture.mjs > hangs', '0 passed, 1 failed, 0 skipped'],
  ],
  [
    'fail',
    [
      'FAILED: fail.fixture.mjs > fails: expected 1 to be 2 // Object.is equality',
      'FAILED: fail.fixture.mjs, outside a test: hook',
      '0 passed, 2 failed, 1 skipped',
    ],
  ],
  ['overtaken', ['21 passed, 0 failed, 0 skipped']],
  ['unhandled', ['FAILED: outside a test: nobody looks', '1 passed, 1 failed, 0 skipped']],
  [
    'broken',
    [
      'FAILED: broken.fixture.mjs, outside a test: this file cannot be loaded',
      '0 passed, 1 failed, 0 skipped',
    ],
  ],
  ['no such file', ['0 passed, 1 failed, 0 skipped']],
])('the last lines of a run: %s', (fixture, lines) => expect(lastLines(fixture)).toEqual(lines));

test.each([
  ['!(extended)', '2 belong to other tiers and 0', '1 passed, 0 failed, 0 skipped'],
  ['extended', '1 belong to other tiers and 1', '1 passed, 0 failed, 1 skipped'],
])('tests of the other tier do not count as skipped: %s', (filter, split, line) => {
  expect(lastLines('tiers', `--tags-filter=${filter}`)).toEqual([
    `Of Vitest's 2 skipped tests, ${split} could not run here.`,
    line,
  ]);
});

test('only unexpected warnings are printed, and they fail no test', () => {
  const { status, stderr } = run('warnings');
  expect(stderr.match(/(?<=HoldfastWarning: ).*/g)).toEqual(['another code', 'another test']);
  expect(stderr).toContain('warnings.fixture.mjs > expects none');
  expect(status).toBe(0);
});
