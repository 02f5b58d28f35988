/** Our own lint rules. If a release of Biome stopped matching their patterns, nothing else would fail. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryFolder } from '../../testkit/src/index.ts';

const ROOT = join(import.meta.dirname, '../../..');

test.for([
  ['await fc.assert(property);', 0],
  ['await fc.assert(property).catch(report);', 0],
  ['fc.assert(property);', 1],
  ['void fc.assert(property, { seed });', 1],
  ['await run(() => { fc.assert(property); });', 1],
  ["import { assert } from 'fast-check'; assert(property);", 1],
] as const)("fast-check's assert has to be awaited: %s", ([code, status]) => {
  const folder = temporaryFolder();
  const file = join(folder, 'a.test.ts');
  writeFileSync(file, code);
  const biome = join(ROOT, 'node_modules/.bin/biome');
  const result = spawnSync(biome, ['lint', '--vcs-enabled=false', file], { cwd: ROOT, encoding: 'utf8' });
  expect(result.status, result.stderr).toBe(status);
  expect(result.stderr.includes('fc.assert()')).toBe(status === 1);
});

test.for([
  ['reply.send = () => reply;', 1],
  ['reply[name] ??= async function send() {};', 1],
  ['const send = () => reply; reply.send = send;', 0],
] as const)("the library's functions are not assigned straight to properties: %s", ([code, status]) => {
  // The rule applies only to the library's folder.
  const folder = temporaryFolder();
  for (const path of ['biome.json', 'scripts/check'])
    cpSync(join(ROOT, path), join(folder, path), { recursive: true });
  mkdirSync(join(folder, 'packages/holdfast/src'), { recursive: true });
  writeFileSync(join(folder, 'packages/holdfast/src/a.ts'), code);
  const biome = join(ROOT, 'node_modules/.bin/biome');
  const result = spawnSync(biome, ['lint', '--vcs-enabled=false', 'packages'], {
    cwd: folder,
    encoding: 'utf8',
  });
  expect(result.status, result.stderr).toBe(status);
  expect(result.stderr.includes('full collection')).toBe(status === 1);
});
