/** Messages that come from the library name the flags and commands of the command line. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type RedisProcess, startServer } from '../../testkit/src/index.ts';
import { inCliTerms } from '../src/format/wording.ts';
import { run } from './support/cli.ts';

let server: RedisProcess;
beforeAll(async () => {
  server = await startServer();
  await run(server.url, ['limit', 'ttlMs $&', '1']);
});
afterAll(() => server?.shutdown());

test.each([
  [['--limit', '3', '--permits', '2'], /holdfast: --permits: /],
  [['--prefix', 'a:b'], /holdfast: --prefix: /],
  [['--label', 'x'.repeat(101)], /holdfast: --label: /],
])('run with %j', async (flags, message) => {
  expect((await run(server.url, ['run', 'ttlMs $&', ...flags, '--', 'true'])).stderr).toMatch(message);
});

test('options become flags, except inside a name', () => {
  expect(inCliTerms('lock "a\\" waitMs": raise ttlMs or waitMs')).toBe(
    'lock "a\\" waitMs": raise --ttl or --wait',
  );
});

test('a lost lease names the TTL with its unit, and gives no advice about the event loop', () => {
  const why =
    'the event loop was blocked, or the process paused, for at least 900 ms, so split up synchronous work or raise ttlMs';
  expect(inCliTerms(`it expired (ttlMs: 500); ${why}`)).toBe(
    'it expired (--ttl 500ms); the process was paused for at least 900 ms, so raise --ttl',
  );
});

test('limit does not suggest a flag that only run has', async () => {
  await run(server.url, ['run', 'job', '--at-least', '1h', '--', 'true']);
  expect(await run(server.url, ['limit', 'job', '3'])).toMatchObject({
    code: 65,
    stderr: expect.stringMatching(/has no limit\n$/),
  });
});
