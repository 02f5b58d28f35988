/** Tests only the command line; `npm run gauntlet` runs the scenarios. */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../testkit/src/index.ts';
import { pageOf } from '../src/report/page.ts';

const MAIN = fileURLToPath(new URL('../dist/main.js', import.meta.url));

function gauntlet(...args: string[]) {
  const { status, stdout, stderr } = spawnSync(process.execPath, [MAIN, ...args], { encoding: 'utf8' });
  return { status, stdout, stderr };
}

describe('npm run gauntlet', () => {
  it('lists its scenarios', () => {
    const { status, stdout } = gauntlet('--list');
    expect(status).toBe(0);
    expect(stdout).toMatch(/^calm .*\n.*processes/);
    expect(stdout).toMatch(/sentinel .*\(--full only\)/);
  });

  it('prints its usage', () => {
    const { status, stdout } = gauntlet('--help');
    expect(status).toBe(0);
    expect(stdout).toMatch(/Exit codes: 0 passed, 1 violation, 2 usage error or no server, 3 inconclusive/);
  });

  it('accepts an earlier page or an empty file for --page, but no other file', () => {
    const folder = temporaryFolder();
    const statusWith = (text: string) => {
      writeFileSync(join(folder, 'page.md'), text);
      return gauntlet('--list', '--page', join(folder, 'page.md')).status;
    };
    const run = { date: '', seed: 1, full: false, server: '', node: '', clients: [], cores: 1, tookMs: 1 };
    expect([pageOf(run, []), '', '# Notes\n'].map(statusWith)).toEqual([0, 0, 2]);
  });

  it.each([
    { args: ['--only', 'nothing'], message: /'nothing' is invalid.*Allowed choices are calm/ },
    { args: ['--seed', '-1'], message: /Expected an integer/ },
    { args: ['--ful'], message: /unknown option '--ful'/ },
  ])('rejects $args', ({ args, message }) => {
    const { status, stderr } = gauntlet(...args);
    expect(status).toBe(2);
    expect(stderr).toMatch(message);
  });
});
