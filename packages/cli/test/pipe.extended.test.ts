/** Output reaches slow readers in full, and a closed pipe is not an error. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { promisify } from 'node:util';
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type RedisProcess, startServer } from '../../testkit/src/index.ts';
import { PROGRAM } from './support/cli.ts';

/** Enough for each subcommand to fill the pipe buffer twice. */
const LOCKS = 700;
/** On a slow machine, the default time limit could cut the list short, which `ls` reports on stderr. */
const LS = 'ls --within 10m';
let server: RedisProcess;
let redis: Redis;
let holdfast: Holdfast;

beforeAll(async () => {
  server = await startServer();
  redis = new Redis(server.url);
  holdfast = new Holdfast(redis, { prefix: 'lock', ttlMs: 3_600_000, commandTimeoutMs: 60_000 });
  const names = Array.from({ length: LOCKS }, (_, i) => `${'x'.repeat(200)}:${i}`);
  await Promise.all(names.map((name) => holdfast.lock(name).acquire()));
  // Without an expiry, each lock is a finding of `audit`.
  await Promise.all(names.map((name) => redis.persist(`lock:${name}`)));
});
afterAll(async () => {
  await holdfast?.close();
  redis?.disconnect();
  await server?.shutdown();
});

/** Runs a command line, with the CLI in $HOLDFAST. Bash may read ~/.bashrc if its stdin is a socket. */
async function shell(line: string): Promise<{ stdout: string; stderr: string }> {
  const env = { ...process.env, REDIS_URL: server.url, HOLDFAST: `${process.execPath} ${PROGRAM}` };
  return await promisify(execFile)('bash', ['--norc', '-c', line], { env, maxBuffer: 1e8 });
}

test.each([
  [`${LS} --json`, 0],
  ['top --once', 0],
  ['audit', 1],
])('%s is not truncated for a slow reader', async (words, code) => {
  const { stdout } = await shell(`$HOLDFAST ${words} | (sleep 1; cat); echo "ended \${PIPESTATUS[0]}"`);
  expect(stdout.length).toBeGreaterThan(131_072);
  expect(new Set(stdout.match(/x:\d+/g)).size).toBe(LOCKS);
  expect(stdout).toMatch(new RegExp(`ended ${code}\n$`));
});

test.each([
  [LS, 0],
  ['audit', 1],
])('%s exits quietly with its own code on a broken pipe', async (words, code) => {
  const line = `$HOLDFAST ${words} | head -c 1 >/dev/null; echo "ended \${PIPESTATUS[0]}"`;
  expect(await shell(line)).toEqual({ stdout: `ended ${code}\n`, stderr: '' });
});

test.runIf(existsSync('/dev/full'))('reports a write error in one line', async () => {
  const { stdout, stderr } = await shell(`$HOLDFAST ${LS} > /dev/full; echo "ended $?"`);
  expect(stdout).toBe('ended 74\n');
  expect(stderr).toMatch(/^holdfast: cannot write to stdout: ENOSPC.*\n$/);
});

test('keeps the command running when stderr is closed', async () => {
  const command = `sh -c 'sleep 0.5; echo done'`;
  const { stdout } = await shell(`$HOLDFAST run job --verbose -- ${command} 2> >(true); echo "ended $?"`);
  expect(stdout).toBe('done\nended 0\n');
});
