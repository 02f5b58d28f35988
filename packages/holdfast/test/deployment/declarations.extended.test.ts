/** Strict programs compile against the declarations of each released version, and of this one. */

import { execFile, execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { RELEASES, whyMissing } from '../../../testkit/src/index.ts';
import { nightlyUnless } from '../suites/tiers.ts';

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url));
const PROGRAMS = fileURLToPath(new URL('./programs/', import.meta.url));
const SOURCE = 'packages/holdfast/src';
const ENTRIES = {
  holdfast: ['./types/index.d.ts'],
  'holdfast/lock': ['./types/lock-entry.d.ts'],
  'holdfast/*': ['./types/integrations/*/index.d.ts'],
};

/** The programs that each version has to compile. Version 1.2.0 was too strict about the client's type. */
const VERSIONS = [
  { version: '0.1.0', commit: RELEASES['0.1.0'], programs: ['core', 'any-client'] },
  { version: '1.0.0', commit: RELEASES['1.0.0'], programs: ['core', 'any-client', 'any-client-entries'] },
  { version: '1.1.0', commit: RELEASES['1.1.0'], programs: ['core', 'any-client', 'any-client-entries'] },
  { version: '1.2.0', commit: RELEASES['1.2.0'], programs: ['core', 'typed-client'] },
  ...(
    [
      '1.3.0',
      '1.4.0',
      '1.5.0',
      '1.6.0',
      '1.6.0+257afb19',
      '1.7.0',
      '1.7.0+3f2c473a',
      '1.8.0',
      '1.9.0',
      '1.10.0',
      '1.11.0',
      '1.11.0+eed0e07b',
      '1.12.0',
      '1.13.0',
      '1.14.0',
    ] as const
  ).map((version) => ({
    version,
    commit: RELEASES[version],
    programs: ['core', 'any-client', 'any-client-entries', 'typed-client', 'http'],
  })),
];
const ALL = [...new Set(VERSIONS.flatMap(({ programs }) => programs))];

/** What the compiler has printed, which is nothing without an error. */
async function compile(folder: string, config: object): Promise<string> {
  writeFileSync(
    join(folder, 'tsconfig.json'),
    JSON.stringify({ extends: join(ROOT, 'tsconfig.base.json'), ...config }),
  );
  const tsc = join(ROOT, 'node_modules/typescript/bin/tsc');
  return await promisify(execFile)(process.execPath, [tsc, '-p', folder]).then(
    ({ stdout }) => stdout,
    (error) => `${error.message}${error.stdout}`,
  );
}

for (const { version, commit, programs } of [
  ...VERSIONS,
  { version: 'the working copy', commit: undefined, programs: ALL },
])
  test(version, { timeout: 180_000, ...nightlyUnless(commit === undefined) }, async ({ skip }) => {
    const missing = commit && whyMissing(commit);
    if (missing) skip(`NOT RUN: ${missing}`);
    const folder = mkdtempSync(join(tmpdir(), 'holdfast-declarations-'));
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
    if (commit === undefined) cpSync(join(ROOT, SOURCE), join(folder, SOURCE), { recursive: true });
    else {
      const input = execFileSync('git', ['archive', commit, SOURCE], { cwd: ROOT, maxBuffer: 64e6 });
      execFileSync('tar', ['-x', '-C', folder], { input });
    }
    symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
    writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
    for (const name of programs) cpSync(join(PROGRAMS, `${name}.ts.txt`), join(folder, `${name}.ts`));

    const emit = { rootDir: SOURCE, outDir: 'types', emitDeclarationOnly: true, noCheck: true };
    expect(await compile(folder, { include: [SOURCE], compilerOptions: { ...emit, composite: false } })).toBe(
      '',
    );
    const check = { rootDir: '.', noEmit: true, composite: false, paths: ENTRIES };
    expect(await compile(folder, { include: ['*.ts'], compilerOptions: check })).toBe('');
  });
