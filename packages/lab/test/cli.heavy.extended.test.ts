import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { closedPort, descendantsOf, isAlive, temporaryFolder } from '../../testkit/src/index.ts';

const PROGRAM = fileURLToPath(new URL('../bin/holdfast-lab.js', import.meta.url));
const folder = temporaryFolder();

interface ProcessResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

function start(
  args: readonly string[],
  env: Record<string, string> = {},
): { child: ChildProcess; ended: Promise<ProcessResult> } {
  const { FORCE_COLOR, HOLDFAST_TEST_SERVERS, ...own } = process.env;
  const child = spawn(process.execPath, [PROGRAM, ...args], { env: { ...own, ...env } });
  const text = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const)
    child[name].setEncoding('utf8').on('data', (chunk: string) => {
      text[name] += chunk;
    });
  return { child, ended: once(child, 'close').then(([code]) => ({ code, ...text })) };
}

const run = (args: readonly string[], env?: Record<string, string>) => start(args, env).ended;

describe('help', () => {
  test.each([
    ['the program', [], ['list', 'run', 'play', 'market', 'exports none']],
    ['list', ['list'], ['steps and their scenarios']],
    ['run', ['run'], ['--seed', '--max-orders', '--json', '--html', 'REDIS_URL is never used', 'NO_COLOR']],
    ['market', ['market'], ['--seconds', '--json', '--html', '--round-trip', 'default: 3']],
  ])('of %s', async (_, args, words) => {
    const { code, stdout, stderr } = await run([...args, '--help']);
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    for (const word of words) expect(stdout.replace(/\s+/g, ' ')).toContain(word);
    for (const line of stdout.split('\n')) expect(line.length).toBeLessThanOrEqual(80);
  });
});

describe('usage errors exit with 2 and a message', () => {
  test.each([
    [
      'an unknown step',
      ['run', 'no-such-step'],
      /Unknown step “no-such-step”\. Available: 0 \(check-then-act\).*; or all\./,
    ],
    ['no step', ['run'], /^Missing step\. Available: 0 \(check-then-act\).*; or all\./],
    ['an unknown command', ['walk'], /unknown command 'walk'/],
    ['an unknown option', ['list', '--walk'], /unknown option '--walk'/],
    ['a seed that is not a number', ['run', '0', '--seed', 'x'], /whole number/],
    ['--max-orders 0', ['run', '0', '--max-orders', '0'], /positive integer/],
    ['no seconds', ['market', '--seconds', '0'], /number of seconds/],
    ['too many seconds', ['market', '--seconds', '601'], /at most 600/],
    [
      'a page that cannot be written',
      ['run', '0', '--html', '/nowhere/lab.html'],
      /--html: \/nowhere\/lab\.html cannot be written/,
    ],
  ])('%s', async (_, args, sentence) => {
    const { code, stdout, stderr } = await run(args);
    expect({ code, stdout }).toEqual({ code: 2, stdout: '' });
    expect(stderr).toMatch(sentence);
  });
});

test('list shows each step with its description and scenarios', async () => {
  const { code, stdout } = await run(['list']);
  expect(code).toBe(0);
  for (const word of [
    'check-then-act',
    'Two buyers read the stock',
    'two buyers, one ticket',
    'expected: bug',
  ])
    expect(stdout).toContain(word);
  expect(stdout).not.toContain('\x1b');
});

test('run prints the counts and the shortest failure, without ANSI escapes in a pipe', async () => {
  const { code, stdout, stderr } = await run(['run', '0']);
  expect(code).toBe(0);
  expect(stdout).toContain('6 interleavings, 4 failing: bug found, as expected');
  expect(stdout).toContain('Shortest failing interleaving: 2 tickets were sold, but only 1 was in stock.');
  expect(stdout).toMatch(/^ +A +B +server: changed keys$/m);
  expect(stdout).toMatch(/^ +4 {8,}SET stock 0 +stock = 0$/m);
  expect(stdout).toMatch(/violation/);
  expect(stderr).toBe('1/1 step 0, two buyers, one ticket\n');
  expect(stdout + stderr).not.toContain('\x1b');
});

test('COLUMNS sets the output width', async () => {
  const { stdout } = await run(['run', '0'], { COLUMNS: '60' });
  for (const line of stdout.split('\n')) expect(line.length).toBeLessThanOrEqual(60);
  expect(stdout).toContain('violation');
});

test('run finds steps by their names, and never uses REDIS_URL', async () => {
  const { code, stdout } = await run(['run', 'Check-Then-Act'], {
    REDIS_URL: `redis://127.0.0.1:${await closedPort()}`,
  });
  expect(code).toBe(0);
  expect(stdout).toContain('6 interleavings, 4 failing');
});

test('run --json prints one document, and --html writes the page', async () => {
  const html = join(folder, 'lab.html');
  const { code, stdout, stderr } = await run([
    'run',
    '0',
    '--json',
    '--html',
    html,
    '--seed',
    '7',
    '--max-orders',
    '3',
  ]);
  expect(code).toBe(0);
  const document = JSON.parse(stdout);
  expect(document).toMatchObject({ seed: 7, maxOrders: 3, steps: [{ id: '0', name: 'check-then-act' }] });
  expect(document.steps[0].scenarios[0]).toMatchObject({
    expects: 'bug',
    asExpected: true,
    complete: false,
  });
  expect(document.steps[0].scenarios[0].orders).toBeLessThanOrEqual(6);
  expect(document.steps[0].scenarios[0].shown.lines[1]).toMatchObject({
    who: 'A',
    what: 'GET stock',
    reply: '1',
  });
  expect(readFileSync(html, 'utf8')).toContain(
    '<title>The shortest failing interleaving of “two buyers, one ticket”</title>',
  );
  expect(stderr).toContain(`Wrote ${html}`);
});

test('exits with 1 if an expected bug is not found', async () => {
  // The first interleaving is a good one, and so is the one that this seed draws.
  const { code, stdout, stderr } = await run(['run', '0', '--max-orders', '1', '--seed', '2']);
  expect(stdout).toContain('NOT as expected');
  expect(stderr).toContain(
    'Not as expected: step 0, “two buyers, one ticket”: the expected bug was not found.',
  );
  expect(code).toBe(1);
});

test('exits with 1 and a message if no server is available', async () => {
  const { code, stdout, stderr } = await run(['run', '0'], { HOLDFAST_TEST_SERVERS: 'none' });
  expect({ code, stdout }).toEqual({ code: 1, stdout: '' });
  expect(stderr).toMatch(/^The lab needs its own server, but none was found: .+\. Put a .* on the PATH\.\n$/);
});

test('Ctrl-C exits quietly with 130 and stops the server', async () => {
  const { child, ended } = start(['run', 'all']);
  await once(child.stderr as NodeJS.ReadableStream, 'data');
  child.kill('SIGSTOP'); // listing processes is slow
  const servers = descendantsOf(child.pid as number);
  child.kill('SIGINT');
  child.kill('SIGCONT');
  const { code, stderr } = await ended;
  expect(code).toBe(130);
  // Only progress lines; how many depends on when the signal arrives.
  expect(stderr).toMatch(/^(\d+\/\d+ step .*\n)+$/);
  expect(servers).toHaveLength(1);
  for (const { pid } of servers) expect(isAlive(pid)).toBe(false);
});
