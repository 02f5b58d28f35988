/** Vitest, with this repository's configuration, in a copy whose Lua has been edited. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { eventually, temporaryFolder } from '../../testkit/src/index.ts';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const VITEST = join(ROOT, 'node_modules/vitest/vitest.mjs');
const RELEASE = 'packages/holdfast/src/lua/lock/release.lua';
const COPIED = [
  'package.json',
  'tsconfig.base.json',
  'tsconfig.test.json',
  'vitest.config.ts',
  'scripts',
  'packages/cli/test/support',
  'packages/holdfast/src',
  'packages/testkit/src',
];
const PRINTS_THE_EDIT = `
  import { test } from 'vitest';
  import { scripts } from '../src/lua/generated.ts';
  test('prints', () => console.log('ran with', /edit \\d/.exec(scripts.release.body)?.[0]));`;

let cwd: string;

beforeAll(() => {
  cwd = temporaryFolder();
  for (const path of COPIED) cpSync(join(ROOT, path), join(cwd, path), { recursive: true });
  for (const path of ['node_modules', '.servers']) symlinkSync(join(ROOT, path), join(cwd, path));
  mkdirSync(join(cwd, 'packages/holdfast/test'));
  writeFileSync(join(cwd, 'packages/holdfast/test/edit.test.ts'), PRINTS_THE_EDIT);
});

function replaceReply(lua: string): void {
  writeFileSync(
    join(cwd, RELEASE),
    readFileSync(join(ROOT, RELEASE), 'utf8').replace("return 'released'", `return ${lua}`),
  );
}

test('a single run has the saved scripts', () => {
  replaceReply("'edit 1'");
  const { stdout } = spawnSync(process.execPath, [VITEST, 'run'], { cwd, encoding: 'utf8' });
  expect(stdout).toContain('ran with edit 1');
});

test('watch mode runs the saved scripts, and survives a syntax error', {
  tags: ['nightly'],
  timeout: 180_000,
}, async () => {
  replaceReply("'edit 2'");
  const vitest = spawn(process.execPath, [VITEST, '--watch'], { cwd });
  const closed = once(vitest, 'close');
  onTestFinished(async () => {
    vitest.kill();
    await closed;
  });
  let output = '';
  for (const stream of [vitest.stdout, vitest.stderr]) stream.on('data', (text) => (output += text));
  async function runShows(text: string): Promise<void> {
    await eventually(() => output.includes(text) && output.includes('for file changes'), {
      what: text,
      withinMs: 60_000,
    });
    output = '';
  }

  await runShows('ran with edit 2');
  replaceReply('(');
  await runShows('could not build the Lua scripts');
  replaceReply("'edit 3'");
  await runShows('ran with edit 3');
});
