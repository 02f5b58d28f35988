import { closedPort, eventually, findServer, startServer } from '@holdfast/testkit';
import { beforeAll, describe, expect, test } from 'vitest';
import { starter, survivors } from '../../common/test/started.ts';

const ESCAPE = '\x1b';
const start = starter(new URL('../dist/main.js', import.meta.url));
const run = (args: string[] = [], env: Record<string, string> = {}) => start(args, env).ended;

/** Unpack a server first if necessary, so that it does not count against a test's timeout. */
beforeAll(() => findServer(), 200_000);

describe('the game company', { tags: ['nightly'] }, () => {
  test('exceeds the limit without a semaphore and not with one, in plain text', async () => {
    const { code, stdout, stderr } = await run();
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    expect(Number(/one with (\d+) calls at once/.exec(stdout)?.[1])).toBeGreaterThan(5);
    expect(stdout).toMatch(/[\d,]+ refused with 429 "account blocked"/);
    expect(stdout).toMatch(/: 0 refused, at most [1-5] at once/);
    expect(stdout).toMatch(/"Busy, try later" [\d,]+ times, latency [\d,.]+ ms \(median\)/);
    expect(stdout).toMatch(/inspect\(\) shows \d+ permits? held on \d+ accounts?/);
    expect(stdout).toMatch(/free again after [\d,]+ ms( to [\d,]+ ms)?, not before/);
    expect(stdout).toContain('TTL 2,000 ms, and then the cooldown');
    expect(stdout).toContain('got all 5 permits at once: 20 of 20');
    expect(stdout).not.toContain(ESCAPE);
    expect(Math.max(...stdout.split('\n').map((line) => line.length))).toBeLessThanOrEqual(80);
  });

  test('--json prints the measurements; the REDIS_URL server is left unchanged', async () => {
    await using server = await startServer({ password: 'se/cr et' });
    await server.command('SET', 'mine', 'untouched');
    const { code, stdout, stderr } = await run(['--json'], { REDIS_URL: server.url });
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    const { withoutSemaphore, withSemaphore, killed, ending, ...rest } = JSON.parse(stdout);
    expect(rest).toMatchObject({ processes: 4, tasks: 200, accounts: 20, limit: 5 });
    expect(withoutSemaphore.highest).toBeGreaterThan(5);
    expect(withoutSemaphore.refused).toBeGreaterThan(0);
    for (const scene of [withSemaphore, killed]) {
      expect(scene).toMatchObject({ accountsOverLimit: 0, refused: 0 });
      expect(Math.max(...scene.mostAtOnce)).toBe(scene.highest);
      expect(scene.highest).toBeLessThanOrEqual(5);
      expect(scene.busy).toBeGreaterThan(0);
      expect(scene.busyMedianMs).toBeGreaterThan(0);
      expect(scene.busyP99Ms).toBeGreaterThan(scene.busyMedianMs);
      expect(scene.tookMs).toBeGreaterThan(scene.busyMedianMs);
    }
    expect(killed.dead.length).toBeGreaterThan(0);
    expect(killed.callsMeanwhile).toBeGreaterThan(0);
    for (const { endsMs, lastSeenMs, backAfterMs } of killed.dead) {
      expect(endsMs.latest).toBeGreaterThan(0);
      expect(backAfterMs).toBeGreaterThan(endsMs.earliest - 10);
      expect(lastSeenMs).toBeLessThan(endsMs.latest + 10);
    }
    expect(ending).toEqual({ accounts: 20, held: 0, acquirable: 20 });
    expect(await server.command('KEYS', '*')).toEqual(['mine']);
  });
});

describe('startup errors', () => {
  test('without any server it prints a one-line error', async () => {
    const { code, stdout, stderr } = await run([], { HOLDFAST_TEST_SERVERS: 'none' });
    expect({ code, stdout }).toEqual({ code: 1, stdout: '' });
    expect(stderr).toMatch(/^This example needs a Redis or Valkey server, but none was found [^\n]+\.\n$/);
  });

  test('an unreachable REDIS_URL gives a one-line error without the password', {
    tags: ['extended'],
  }, async () => {
    const url = `redis://me:hush%21@127.0.0.1:${await closedPort()}/2`;
    const { code, stdout, stderr } = await run([], { REDIS_URL: url });
    expect({ code, stdout }).toEqual({ code: 1, stdout: '' });
    expect(stderr).toMatch(/^REDIS_URL: [^\n]+redis:\/\/127\.0\.0\.1:\d+\/2[^\n]+\.\n$/);
    expect(stderr).not.toMatch(/hush/);
  });

  test('--help prints the usage; an unknown option is refused with the same text', async () => {
    const [help, wrong] = await Promise.all([run(['--help']), run(['--fast'])]);
    expect(help).toMatchObject({ code: 0, stderr: '' });
    expect(help.stdout).toMatch(/^Usage: npm run game-company/);
    expect(wrong).toMatchObject({ code: 2, stdout: '' });
    expect(wrong.stderr).toContain("Unknown option '--fast'");
  });
});

describe('Ctrl-C', { tags: ['nightly'] }, () => {
  test.each(['With a semaphore', 'SIGKILL to process'])(
    'at "%s" exits with 130 and leaves no worker and no server behind',
    async (moment) => {
      const program = start([], {});
      await program.printed(moment);
      const below = program.interrupt();
      expect(below.some(({ command }) => command.includes('worker.js'))).toBe(true);
      expect(below.some(({ command }) => /(redis|valkey)-server/.test(command))).toBe(true);
      expect((await program.ended).code).toBe(130);
      expect(survivors(below)).toEqual([]);
    },
  );

  test('leaves no keys behind on the REDIS_URL server', async () => {
    await using server = await startServer();
    const program = start([], { REDIS_URL: server.url });
    await program.printed('With a semaphore');
    await eventually(async () => ((await server.command('KEYS', '*')) as string[]).length > 0);
    program.child.kill('SIGINT');
    expect((await program.ended).code).toBe(130);
    expect(await server.command('KEYS', '*')).toEqual([]);
  });
});
