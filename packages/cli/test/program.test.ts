/** Help, usage errors, the man page and completion. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { closedPort, type RedisProcess, startServer, temporaryFolder } from '../../testkit/src/index.ts';
import { listSubcommands } from '../src/completion/completion.ts';
import { duration } from '../src/format/duration.ts';
import { EXIT } from '../src/format/exit.ts';
import { createProgram } from '../src/program.ts';
import { PROGRAM, run } from './support/cli.ts';

const subcommands = listSubcommands(createProgram(async () => {}));
const NOWHERE = `redis://127.0.0.1:${await closedPort()}`;
const page = readFileSync(fileURLToPath(new URL('../man/holdfast.1', import.meta.url)), 'utf8');
const docs = readFileSync(fileURLToPath(new URL('../../../docs/tools/cli.md', import.meta.url)), 'utf8');

let server: RedisProcess;
beforeAll(async () => {
  server = await startServer();
});
afterAll(() => server?.shutdown());

describe('help', () => {
  test.each(subcommands.filter(({ name }) => !['bench', 'lab', 'review'].includes(name)))(
    'lists every option of $name',
    { tags: ['extended'] },
    async ({ name, options }) => {
      const { code, stdout, stderr } = await run(NOWHERE, [name, '--help']);
      expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
      for (const { flag } of options) expect(stdout).toContain(flag);
    },
  );

  test('lists every subcommand', async () => {
    const { stdout } = await run(NOWHERE, ['--help']);
    for (const { name } of subcommands) expect(stdout).toContain(`\n  ${name} `);
  });

  test('uses --at-least in every cron example', async () => {
    const { stdout } = await run(NOWHERE, ['--help']);
    for (const text of [stdout, page.replaceAll('\\-', '-'), docs])
      expect(text.match(/holdfast run nightly-report.*/g)).toEqual([expect.stringContaining('--at-least')]);
  });

  test('`help COMMAND` equals `COMMAND --help`', { tags: ['extended'] }, async () => {
    const asked = await run(NOWHERE, ['help', 'run']);
    expect(asked).toEqual(await run(NOWHERE, ['run', '--help']));
    expect((await run(NOWHERE, ['help'])).stdout).toContain('Examples:');
  });

  test('loads neither the client nor the library', () => {
    const { stderr, status } = spawnSync(process.execPath, ['--trace-warnings', PROGRAM, 'run', '--help'], {
      env: { ...process.env, NODE_DEBUG: 'esm,module' },
      encoding: 'utf8',
    });
    expect(status).toBe(0);
    expect(stderr).not.toMatch(/ioredis|session-/);
  });
});

describe('usage errors exit with 64', { tags: ['extended'] }, () => {
  test.each([
    ['an unknown subcommand', ['walk'], /unknown command 'walk'/],
    ['an unknown option', ['ls', '--walk'], /unknown option '--walk'/],
    ['no command', ['run', 'x'], /missing command/],
    ['no name', ['run', '--', 'true'], /exactly one name before --/],
    ['two names', ['run', 'x', 'y', '--', 'true'], /exactly one name before --/],
    ['an ambiguous --', ['run', 'x', 'npm', 'test', '--', '-a'], /"holdfast run x -- npm test -- -a"/],
    ['an option before the subcommand', ['--url', 'x', 'ls'], /go after the subcommand/],
    ['help for an unknown subcommand', ['help', 'walk'], /unknown command 'walk'/],
    ['an invalid duration', ['run', 'x', '--ttl', 'soon', '--', 'true'], /500ms, 30s, 1m30s/],
    ['a reservation of over a year', ['run', 'x', '--at-least', '367d', '--', 'true'], /at most 366d/],
    ['a permit for a week', ['run', 'x', '--limit', '2', '--at-least', '7d', '--', 'true'], /omit --limit/],
    ['a ttl of three days', ['run', 'x', '--ttl', '3d', '--', 'true'], /at most 1d/],
    ['permits without a limit', ['run', 'x', '--permits', '2', '--', 'true'], /--limit/],
    [
      'more permits than the limit',
      ['run', 'x', '--limit', '2', '--permits', '3', '--', 'true'],
      /exceeds --limit 2/,
    ],
    ['multiple URLs in --url', ['ls', '--url', `${NOWHERE},${NOWHERE}`], /require --quorum/],
    [
      'both --url and --quorum',
      ['ls', '--url', NOWHERE, '--quorum', `${NOWHERE},${NOWHERE}`],
      /mutually exclusive/,
    ],
    ['a quorum of one', ['ls', '--quorum', NOWHERE], /multiple comma-separated URLs/],
    ['top without a terminal', ['top'], /requires a terminal/],
    ['an unsupported shell', ['completion', 'csh'], /bash, zsh, fish/],
  ])('%s', async (_, args, message) => {
    const { code, stderr } = await run(NOWHERE, args);
    expect(stderr).toMatch(message);
    expect(code).toBe(64);
    expect(stderr).toMatch(/^holdfast: .*\n$/);
    if (args[0] === 'top') return; // --json works without a terminal
    if (args[0] === 'help' || args[0]?.startsWith('-')) return;
    const output = await run(NOWHERE, [args[0] ?? '', '--json', ...args.slice(1)]);
    expect(output.code).toBe(64);
    expect(JSON.parse(output.stderr)).toMatchObject({ error: { exitCode: 64 } });
    expect(stderr).not.toMatch(/\n\s+at /);
  });
});

test.each([
  ['30s', 30_000],
  ['1m30s', 90_000],
  ['500ms', 500],
  ['2', 2_000],
  ['0.5', 500],
  ['1h', 3_600_000],
  ['30sec', 30_000],
  ['1min', 60_000],
  ['30 s', 30_000],
  ['1 m', 60_000],
  [' 1 Hour 30 minutes\r', 5_400_000],
])('%s is %d ms', (text, ms) => expect(duration(text)).toBe(ms));
test.each(['', 's', '-1s', '1m30', '1x', '1 fortnight', '1,5s', 'm1'])('rejects the duration %j', (text) =>
  expect(() => duration(text)).toThrow(),
);

describe('the man page', () => {
  const plain = page.replaceAll('\\-', '-').replaceAll('\\(aq', "'");

  test('documents every subcommand and option', () => {
    for (const { name, options } of subcommands) {
      expect(plain).toContain(`holdfast ${name}`);
      for (const { flag } of options) expect(plain, `${name} ${flag}`).toContain(flag);
    }
  });

  test('lists every exit code, as does docs/tools/cli.md', () => {
    for (const code of Object.values(EXIT)) {
      expect(plain).toMatch(new RegExp(`^\\.B ${code}\\b`, 'm'));
      expect(docs).toMatch(new RegExp(`^\\| ${code}\\b`, 'm'));
    }
  });

  test('renders without warnings', ({ skip }) => {
    const help = spawnSync('man', ['--help'], { encoding: 'utf8' });
    if (!help.stdout?.includes('--warnings')) skip('needs man from man-db');
    const { status, stderr } = spawnSync(
      'man',
      ['--warnings', '-l', '-Tutf8', fileURLToPath(new URL('../man/holdfast.1', import.meta.url))],
      { encoding: 'utf8', env: { ...process.env, MANWIDTH: '100' } },
    );
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
  });
});

describe('completion', () => {
  const script = (shell: string) =>
    execFileSync(process.execPath, [PROGRAM, 'completion', shell], { encoding: 'utf8' });

  test.each(['bash', 'zsh', 'fish'])('covers every subcommand and option in %s', (shell) => {
    const text = script(shell);
    for (const { name, options } of subcommands) {
      expect(text).toContain(name);
      for (const { flag } of options) expect(text).toContain(shell === 'fish' ? `-l ${flag.slice(2)}` : flag);
    }
    if (shell === 'bash') execFileSync('bash', ['-n'], { input: text });
  });

  /** Completes in bash, with nothing on the PATH but `sh` and the given shell scripts. */
  function completer(programs: Record<string, string>): (...words: string[]) => string[] {
    const bin = temporaryFolder();
    symlinkSync('/bin/sh', join(bin, 'sh'));
    for (const [name, code] of Object.entries(programs))
      writeFileSync(join(bin, name), `#!/bin/sh\n${code}\n`, { mode: 0o755 });
    const functions = script('bash');
    return (...words) => {
      const ask = `PATH=${bin}
${functions}
COMP_WORDBREAKS=:; COMP_WORDS=(holdfast ${words.map((word) => `'${word}'`).join(' ')}); COMP_CWORD=${words.length}; _holdfast; printf '%s\\n' "\${COMPREPLY[@]}"`;
      const env = { ...process.env, REDIS_URL: server.url };
      return execFileSync('bash', ['--norc', '-c', ask], { encoding: 'utf8', env }).trim().split('\n').sort();
    };
  }

  test('offers no names when the time limit expires before they are listed', () => {
    const holdfast = `exec "${process.execPath}" -e 'setTimeout(console.log, 30_000, "late")'`;
    expect(completer({ holdfast, sleep: '' })('show', '')).toEqual(['']);
  });

  test('completes subcommands, options, lock names and commands in bash, without evaluating names', {
    tags: ['extended'],
  }, async () => {
    const trap = join(temporaryFolder(), 'ran');
    const redis = new Redis(server.url);
    // The synchronous shell calls below block renewals.
    const holdfast = new Holdfast(redis, { prefix: false, ttlMs: 600_000 });
    await holdfast.lock('orders').acquire();
    await holdfast.lock('invoices').acquire();
    await holdfast.lock('job:7').acquire();
    await holdfast.lock(`$(touch ${trap})`).acquire();
    await holdfast.lock('two words').acquire();
    // Cache the CLI's output, since its start-up dominates the test.
    const names = join(temporaryFolder(), 'names');
    const complete = completer({
      holdfast: `[ -e ${names} ] || "${process.execPath}" "${PROGRAM}" "$@" --within 1m > ${names}; /bin/cat ${names}`,
      // The script's time limit never expires.
      sleep: 'while [ -e "$0" ] && kill -0 $PPID; do /bin/sleep 0.1; done',
      printenv: '',
    });
    expect(complete('rel')).toEqual(['release']);
    expect(complete('run', '--no')).toEqual(['--no-guard', '--no-wait']);
    expect(complete('show', '')).toEqual(
      [`\\$\\(touch\\ ${trap}\\)`, 'invoices', 'job:7', 'orders', 'two\\ words'].sort(),
    );
    expect(existsSync(trap)).toBe(false);
    // Bash splits at the colon, and replaces only the last part.
    expect(complete('show', 'job', ':')).toEqual(['7']);
    expect(complete('show', 'job', ':', '7')).toEqual(['7']);
    expect(complete('release', 'or')).toEqual(['orders']);
    expect(complete('run', '--ttl', '5s', 'or')).toEqual(['orders']);
    expect(complete('run', 'orders', '--', 'printen')).toContain('printenv');
    expect(complete('run', 'orders', 'printen')).toContain('printenv');
    // No names are offered in other positions.
    for (const words of [
      ['run', '--ttl', ''],
      ['show', 'orders', ''],
      ['release', 'orders', '--holder', ''],
    ])
      expect(complete(...words)).toEqual(['']);
    expect(complete('help', 'ru')).toEqual(['run']);
    await holdfast.close();
    redis.disconnect();
  });
});

test('bench and lab delegate to their packages', { tags: ['extended'] }, async () => {
  const lab = await run(server.url, ['lab', '--help']);
  expect(lab.code).toBe(0);
  expect(lab.stdout).toContain('holdfast-lab run');
  expect((await run(server.url, ['bench', '--help'])).code).toBe(0);
});

test('a delegated program sets the exit code', { tags: ['extended'] }, async () => {
  const file = join(temporaryFolder(), 'lock.py');
  writeFileSync(file, 'def acquire_lock(redis, me): return redis.setnx("lock:a", me)\n');
  expect((await run(server.url, ['review', file])).code).toBe(0);
  expect((await run(server.url, ['review', file, '--exit-code'])).code).toBe(1);
  expect((await run(server.url, ['review', `${file}.missing`])).code).toBe(64);
  expect((await run(server.url, ['bench', '--only', 'nothing'])).code).toBe(2);
});
