/** Runs every shell example of the command line's pages against a real server. */
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type RedisProcess, startServer } from '../../testkit/src/index.ts';
import { folder, PROGRAM } from './support/cli.ts';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const execute = promisify(execFile);
const pages = ['cli', 'run', 'inspect', 'audit', 'doctor']
  .map((name) => `docs/tools/${name}.md`)
  .concat('docs/guides/scheduled-jobs.md', 'docs/operations/troubleshooting.md', 'README.md');

const examples = pages.flatMap((page) => {
  const blocks = readFileSync(join(ROOT, page), 'utf8').matchAll(/^```sh\n(.*?)^```$/gms);
  return [...blocks]
    .map(([, code = '']) => code)
    .filter((code) => /^(?:source <\()?holdfast /m.test(code))
    .map((code, i) => ({ title: `${page}, example ${i + 1}`, code }));
});

let server: RedisProcess;
const bin = folder();
beforeAll(async () => {
  server = await startServer();
  writeFileSync(join(bin, 'holdfast'), `#!/bin/sh\nexec "${process.execPath}" "${PROGRAM}" "$@"\n`, {
    mode: 0o755,
  });
});
afterAll(() => server?.shutdown());

test('finds the examples', () => expect(examples.length).toBeGreaterThan(6));

test.each(examples)(
  '$title succeeds',
  async ({ code }) => {
    // Another page may have taken the same lock `--at-least` for a minute.
    await server.command('FLUSHALL');
    const env = { ...process.env, REDIS_URL: server.url, PATH: `${bin}${delimiter}${process.env.PATH}` };
    const ended = await execute('bash', ['--norc', '-euo', 'pipefail', '-c', code], { cwd: bin, env });
    expect(ended.stdout).not.toContain('undefined');
  },
  60_000,
);
