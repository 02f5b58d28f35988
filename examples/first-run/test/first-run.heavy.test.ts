import { closedPort, eventually, findServer, startServer } from '@holdfast/testkit';
import { beforeAll, describe, expect, test } from 'vitest';
import { starter, survivors } from '../../common/test/started.ts';

const ESCAPE = '\x1b';
const start = starter(new URL('../dist/main.js', import.meta.url));
const run = (args: string[] = [], env: Record<string, string> = {}) => start(args, env).ended;

/** Unpack a server first if necessary, so that it does not count against a test's timeout. */
beforeAll(() => findServer(), 200_000);

describe('the first run', () => {
  test('oversells without a lock and not with one, in plain text', { tags: ['extended'] }, async () => {
    const { code, stdout, stderr } = await run();
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    expect(Number(/without a lock.*sold \d+: oversold (\d+)/.exec(stdout)?.[1])).toBeGreaterThan(0);
    expect(stdout).toMatch(/with a lock .*stock 200, sold 200: oversold 0/);
    // One letter for each hold. A release finds no waiter if the other workers are descheduled, so not every
    // hold is a hand-off.
    const turns = [...stdout.matchAll(/^ +\d+ {2}([A-D]+)$/gm)].map(([, letters]) => letters).join('');
    const [, holds, handOffs] = /(\d+) acquisitions, no overlaps; (\d+) hand-offs/.exec(stdout) ?? [];
    expect(turns).toHaveLength(Number(holds));
    expect(new Set(turns)).toEqual(new Set('ABCD'));
    expect(Number(handOffs)).toBeGreaterThan(Number(holds) / 2);
    expect(stdout).toMatch(/acquired the lock [\d,]+ ms after the kill/);
    const [, token, highest] = /stale write rejected.*\n.*?(\d{10,}) < (\d{10,})/.exec(stdout) ?? [];
    expect(Number(token)).toBeLessThan(Number(highest));
    expect(stdout).not.toContain(ESCAPE);
    expect(Math.max(...stdout.split('\n').map((line) => line.length))).toBeLessThanOrEqual(80);
  });

  test('--json prints the measurements, and nothing else', {
    tags: ['nightly'],
  }, async () => {
    const { code, stdout, stderr } = await run(['--json']);
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    const result = JSON.parse(stdout);
    expect(result).toMatchObject({ workers: 'processes', skipped: null, stopped: { refused: true } });
    expect(result.withoutLock.sold - result.withoutLock.stock).toBe(result.withoutLock.oversold);
    expect(result.withLock).toMatchObject({ stock: 200, sold: 200, oversold: 0, overlaps: 0 });
    const { handOffs, medianMs, p99Ms, tookMs } = result.withLock;
    expect(medianMs).toBeGreaterThan(0);
    expect(p99Ms).toBeGreaterThan(medianMs);
    // Hand-offs happen in turn, and half of them take at least the median.
    expect(tookMs).toBeGreaterThan((handOffs / 2) * medianMs);
    expect(Number.isSafeInteger(result.stopped.token)).toBe(true);
    expect(result.stopped.token).toBeLessThan(result.stopped.highest);
    expect(result.killed.nextAfterMs).toBeGreaterThan(0);
    expect(result.killed.leftMs).toBeLessThanOrEqual(1.5 * result.killed.ttlMs);
  });

  test('the REDIS_URL server is left unchanged, and its password is not shown', {
    tags: ['nightly'],
  }, async () => {
    await using server = await startServer({ password: 'se/cr et' });
    await server.command('SET', 'mine', 'untouched');
    const { code, stdout, stderr } = await run([], { REDIS_URL: server.url });
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    expect(stdout).toContain(`, redis://127.0.0.1:${server.port}\n`);
    expect(stdout).toContain('only keys under holdfast-first-run-');
    expect(stdout).not.toMatch(/se(\/|%2F)cr/);
    expect(await server.command('KEYS', '*')).toEqual(['mine']);
    expect(await server.command('GET', 'mine')).toBe('untouched');
  });

  test('falls back to memory without a server and reports the skipped scenes', async () => {
    const { code, stdout } = await run([], { HOLDFAST_TEST_SERVERS: 'none' });
    expect(code).toBe(0);
    expect(stdout).toContain('To install: apt install redis-server');
    expect(stdout).toContain('Skipping the crash and pause scenarios');
    expect(stdout).toMatch(/with a lock .*stock 200, sold 200: oversold 0/);
  });
});

describe('startup errors', () => {
  const SENTENCE = /^REDIS_URL: [^\n]+\.\n$/;

  test('an unreachable REDIS_URL gives a one-line error without the password', async () => {
    const port = await closedPort();
    const url = `redis://me:hush%21@127.0.0.1:${port}/2`;
    const { code, stdout, stderr } = await run([], { REDIS_URL: url });
    expect({ code, stdout }).toEqual({ code: 1, stdout: '' });
    expect(stderr).toMatch(SENTENCE);
    expect(stderr).toContain(`redis://127.0.0.1:${port}/2`);
    expect(stderr).not.toMatch(/hush/);
  });

  test('a REDIS_URL with the wrong password gives a one-line error without the password', {
    tags: ['extended'],
  }, async () => {
    await using server = await startServer({ password: 'right' });
    const { code, stderr } = await run([], { REDIS_URL: server.url.replace('right', 'wrong-one') });
    expect(code).toBe(1);
    expect(stderr).toMatch(SENTENCE);
    expect(stderr).toContain('WRONGPASS');
    expect(stderr).not.toContain('wrong-one');
  });

  test('a malformed REDIS_URL gives a one-line error without the text', { tags: ['extended'] }, async () => {
    const { code, stderr } = await run([], {
      REDIS_URL: `redis://me:hush hush@127.0.0.1 :${await closedPort()}`,
    });
    expect(code).toBe(1);
    expect(stderr).toMatch(SENTENCE);
    expect(stderr).not.toContain('hush');
  });

  test('--help prints the usage; an unknown option is refused with the same text', async () => {
    const [help, wrong] = await Promise.all([run(['--help']), run(['--fast'])]);
    expect(help).toMatchObject({ code: 0, stderr: '' });
    expect(help.stdout).toMatch(/^Usage: /);
    expect(wrong).toMatchObject({ code: 2, stdout: '' });
    expect(wrong.stderr).toContain("Unknown option '--fast'");
  });
});

/** One at a time: each program starts five processes, and its leases are short. */
describe('Ctrl-C', { tags: ['nightly'] }, () => {
  async function interruptAt(moment: string): Promise<void> {
    const program = start();
    await program.printed(moment);
    const below = program.interrupt();
    expect(below.some(({ command }) => command.includes('worker.js'))).toBe(true);
    expect(below.some(({ command }) => /(redis|valkey)-server/.test(command))).toBe(true);
    const { code } = await program.ended;
    expect(code).toBe(130);
    expect(survivors(below)).toEqual([]);
  }

  test.each(['Without a lock', 'A holder is killed', 'SIGSTOP'])(
    'at "%s" exits with 130 and leaves no worker and no server behind',
    interruptAt,
  );

  test('leaves no keys behind on the REDIS_URL server', async () => {
    await using server = await startServer();
    const program = start([], { REDIS_URL: server.url });
    await program.printed('SIGSTOP');
    program.child.kill('SIGINT');
    expect((await program.ended).code).toBe(130);
    expect(await server.command('KEYS', '*')).toEqual([]);
  });

  test('right at the start exits with 130 too', async () => {
    const program = start();
    await eventually(() => program.descendants().length > 0, { what: 'a first child' });
    const below = program.interrupt();
    expect((await program.ended).code).toBe(130);
    expect(survivors(below)).toEqual([]);
  });
});
