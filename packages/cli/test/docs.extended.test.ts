/** Runs every shell example of the command line's pages against a real server. */
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { eventually, type RedisProcess, startServer, temporaryFolder } from '../../testkit/src/index.ts';
import { PROGRAM } from './support/cli.ts';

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
const bin = temporaryFolder();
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
    const run = (script: string) =>
      execute('bash', ['--norc', '-euo', 'pipefail', '-c', script], { cwd: bin, env });
    if (code.startsWith('holdfast release'))
      await run('holdfast run invoice:42 --prefix lock --at-least 1h -- true');
    const ended = await run(code);
    expect(ended.stdout).not.toContain('undefined');
  },
  60_000,
);

/** The JSON value with each number, string and boolean replaced by its type. */
function shapeOf(json: string): unknown {
  return JSON.parse(json, (_, value) => (typeof value === 'object' ? value : typeof value));
}

test('the entry in the man page has the fields that ls --json prints', async () => {
  await server.command('FLUSHALL');
  const redis = new Redis(server.url);
  const holdfast = new Holdfast(redis, { prefix: 'lock', ttlMs: 600_000, waitMs: Infinity });
  const lock = holdfast.lock('report');
  await lock.acquire();
  const waiting = lock.acquire().catch(() => {});
  onTestFinished(async () => {
    await holdfast.close();
    await waiting;
    redis.disconnect();
  });
  await eventually(async () => {
    const { holder, queueLength } = await holdfast.inspect('report');
    return holder?.host !== undefined && queueLength === 1;
  });

  const args = [PROGRAM, 'ls', '--prefix', 'lock', '--json', '--url', server.url];
  const { stdout } = await execute(process.execPath, args);
  const page = readFileSync(join(ROOT, 'packages/cli/man/holdfast.1'), 'utf8');
  const [, entry = ''] = /^\.nf\n(\{.*?)^\.fi$/ms.exec(page) ?? [];
  expect(shapeOf(stdout)).toHaveProperty('locks', [shapeOf(entry.replaceAll('\\-', '-'))]);
});
