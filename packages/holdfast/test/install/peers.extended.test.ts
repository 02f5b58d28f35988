// @module-tag nightly
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { temporaryFolder } from '../../../testkit/src/index.ts';
import { execute, newProject, pack, ROOT } from './support.ts';

const TIMEOUT = { timeout: 180_000 };
const INSTALL = ['npm', 'install', '--ignore-scripts', '--no-audit', '--no-fund', '--strict-peer-deps'];
const FILES = {
  'plain.mjs': `import { Holdfast } from 'holdfast';
await Holdfast.inMemory().lock('x').use(() => console.log('held'));`,
  'traced.mjs': `import { Holdfast } from 'holdfast';
import { instrument } from 'holdfast/opentelemetry';
const holdfast = Holdfast.inMemory();
instrument(holdfast);
await holdfast.lock('x').use(() => console.log('held'));`,
};

const folder = temporaryFolder();
let tarball: string;
beforeAll(async () => {
  tarball = await pack(folder);
});

test.each(['0.0.1', '99.0.0-rc.1'])(
  'npm installs it beside version %s of every peer',
  TIMEOUT,
  async (version) => {
    const { peerDependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
    const peers = Object.keys(peerDependencies).map((name, i) =>
      newProject(folder, `peer-${i}-${version}`, { 'package.json': JSON.stringify({ name, version }) }),
    );
    const project = newProject(folder, version, FILES);
    await execute(project, [...INSTALL, '--offline', '--install-links', ...peers, tarball]);
    expect(await execute(project, [process.execPath, 'plain.mjs'])).toBe('held\n');
  },
);

test('holdfast/opentelemetry names the oldest API version that it works with', TIMEOUT, async () => {
  const project = newProject(folder, 'traced', FILES);
  const runWith = async (version: string) => {
    await execute(project, [...INSTALL, `@opentelemetry/api@${version}`, tarball]);
    return execute(project, [process.execPath, 'traced.mjs']);
  };
  await expect(runWith('1.2.0')).rejects.toThrow(
    'TypeError: holdfast/opentelemetry needs @opentelemetry/api 1.3',
  );
  expect(await runWith('1.3.0')).toBe('held\n');
});
