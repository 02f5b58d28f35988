/** Which of several holders the CLI shows, and how `release` tells them apart. */
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { eventually, type RedisProcess, startServer } from '../../testkit/src/index.ts';
import { run } from './support/cli.ts';
import { instanceOn } from './support/instances.ts';

let server: RedisProcess;
beforeAll(async () => {
  server = await startServer();
});
beforeEach(async () => void (await server.command('FLUSHALL')));
afterAll(() => server?.shutdown());

const pdf = (label: string, ttlMs = 600_000) =>
  instanceOn(server.url, { label, ttlMs }).semaphore('pdf', { limit: 3 });
const labels = async () => (await pdf('reader').inspect()).leases.map(({ holder }) => holder.label).sort();

test('rows, wait chains and show begin with the oldest holder, and JSON with the first expiry', async () => {
  const { fencingToken } = await pdf('hung', 900_000).acquire();
  await pdf('healthy').acquire(2);
  const waiter = pdf('waiter');
  waiter.acquire().catch(() => {});
  await eventually(async () => (await waiter.inspect()).queueLength === 1);
  const [top, show, json] = await Promise.all([
    run(server.url, ['top', '--once']),
    run(server.url, ['show', 'pdf']),
    run(server.url, ['ls', '--json']),
  ]);
  expect(top.stdout).toMatch(new RegExp(`^pdf .*\\(hung\\) and 1 more .* ${fencingToken}$`, 'm'));
  expect(top.stdout).toMatch(/\(waiter\) → pdf .*\(hung\)/);
  expect(show.stdout).toMatch(/\(hung\).*\n.*\(healthy\)/);
  expect(JSON.parse(json.stdout).locks[0].holders).toMatchObject([
    { holder: { label: 'healthy' } },
    { holder: { label: 'hung' } },
  ]);
});

test('a row names the holder that has missed a renewal, with its token', { tags: ['extended'] }, async () => {
  await pdf('healthy').acquire();
  const silent = await pdf('silent').acquire({ renewEveryMs: 100 });
  silent.stopRenewing();
  await expect
    .poll(async () => (await run(server.url, ['ls'])).stdout, { timeout: 30_000 })
    .toMatch(new RegExp(`\\(silent\\) and 1 more NO RENEWAL by 1 .* ${silent.fencingToken}$`, 'm'));
});

test('show and run say who has reserved a lock', { tags: ['extended'] }, async () => {
  const staging = instanceOn(server.url, { prefix: 'lock', label: 'staging\n' });
  await staging.lock('report', { minHoldMs: 600_000 }).use(() => {});
  const [shown, wholeKey, skipped] = await Promise.all([
    run(server.url, ['show', 'report', '--prefix', 'lock']),
    run(server.url, ['show', 'lock:report', '--json']),
    run(server.url, ['run', 'report', '--prefix', 'lock', '--no-wait', '--', 'true']),
  ]);
  expect(shown.stdout).toMatch(/^Reserved: by \S+ \(staging\\n\), which acquired it at 2\S+Z$/m);
  expect(JSON.parse(wholeKey.stdout)).toMatchObject({ holders: [], reservedBy: { pid: process.pid } });
  expect(skipped.stderr).toMatch(/last acquired at 2\S+Z by \S+ \(staging\\n\)/);
});

test.each(['semaphore', 'read-write lock'])(
  'show prints the tokens that free the reservations of a %s',
  { tags: ['extended'] },
  async (kind) => {
    const holdfast = instanceOn(server.url, { minHoldMs: 600_000 });
    const shared =
      kind === 'semaphore' ? holdfast.semaphore('pdf', { limit: 2 }) : holdfast.readWrite('pdf').read;
    const reserve = () => shared.use(({ fencingToken }) => String(fencingToken));
    const [first, second] = [await reserve(), await reserve()];
    const shown = async () => (await run(server.url, ['show', 'pdf'])).stdout.match(/\b\d{16}$/gm);
    expect(await shown()).toEqual([first, second]);
    expect(await run(server.url, ['release', 'pdf', '--holder', first])).toMatchObject({ code: 0 });
    expect(await shown()).toEqual([second]);
  },
);

test('release --holder takes a label, or the whole HOLDER column', { tags: ['extended'] }, async () => {
  for (const label of ['pdf worker', 'pdf', 'mail\tworker']) await pdf(label).acquire();
  expect(await run(server.url, ['release', 'pdf', '--holder', 'pdf'])).toMatchObject({ code: 0 });
  expect(await labels()).toEqual(['mail\tworker', 'pdf worker']);
  const [column = ''] = /^\S+ \(mail.*?\)/m.exec((await run(server.url, ['show', 'pdf'])).stdout) ?? [];
  expect(await run(server.url, ['release', 'pdf', '--holder', column])).toMatchObject({ code: 0 });
  expect(await labels()).toEqual(['pdf worker']);
});

test('release refuses a label that several holders share, and prefers a token to a label', {
  tags: ['extended'],
}, async () => {
  const { fencingToken } = await pdf('worker', 900_000).acquire();
  await pdf('worker').acquire();
  await pdf(String(fencingToken)).acquire();
  const refused = await run(server.url, ['release', 'pdf', '--holder', 'worker', '--json']);
  expect(refused.code).toBe(1);
  expect(JSON.parse(refused.stdout)).toEqual({ name: 'pdf', released: [] });
  expect(refused.stderr).toMatch(new RegExp(`2 holders have this label.*pdf --holder ${fencingToken}`));
  await run(server.url, ['release', 'pdf', '--holder', String(fencingToken)]);
  expect(await labels()).toEqual([String(fencingToken), 'worker']);
});

test('no subcommand prints the control characters of a label or a name', {
  tags: ['extended'],
  timeout: 60_000,
}, async () => {
  const odd = 'red\u001b[31m\nsecond';
  await instanceOn(server.url, { label: odd, ttlMs: 600_000 }).lock(odd).acquire();
  const results = await Promise.all(
    [
      ['ls'],
      ['ls', `${odd}?`],
      ['top', '--once'],
      ['show', odd],
      ['run', odd, '--no-wait', '--', 'true'],
      ['limit', odd, '2'],
      ['release', odd, '--holder', `${odd}!`],
    ].map((args) => run(server.url, args)),
  );
  results.push(await run(server.url, ['release', odd, '--holder', odd]));
  for (const { stdout, stderr } of results) {
    expect(stdout + stderr).toContain('red\\u001b[31m');
    expect(stdout + stderr).not.toContain('\u001b');
    expect(stdout + stderr).not.toContain('\nsecond');
  }
});
