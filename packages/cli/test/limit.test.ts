/** An operator's limit reaches the semaphore that was meant, and stays visible. */
import { stripVTControlCharacters } from 'node:util';
import { describe, expect, test } from 'vitest';
import { eventually } from '../../testkit/src/index.ts';
import { type Entry, placeholderEntry } from '../src/inspect/entry.ts';
import { screen } from '../src/top/screen.ts';
import { START } from '../src/top/state.ts';
import { inCluster, onServers } from './support/stores.ts';

const suggestedIn = (stderr: string) => /"holdfast ([^"]+)"/.exec(stderr)?.[1]?.split(' ') ?? [];

describe.each([
  { store: 'one server', start: () => onServers(1), tags: [] },
  { store: 'a Cluster', start: inCluster, tags: ['extended'] },
  { store: 'a quorum', start: () => onServers(3), tags: ['extended'] },
])('on $store', ({ start, tags }) => {
  test('limit refuses a name without its prefix, and ls and top show the limit while idle', {
    tags,
  }, async () => {
    const { cli, app } = await start();
    const holdfast = app('lock');
    const vendor = holdfast.semaphore('vendor', { limit: 5 });
    await vendor.use(() => {});
    await holdfast.semaphore('other', { limit: 5 }).use(() => {});
    const refused = await cli('limit', 'vendor', '2');
    expect(refused).toMatchObject({ code: 64, stdout: '' });
    expect((await cli('ls', '--names')).stdout).toBe('lock:other\nlock:vendor\n');
    expect((await cli(...suggestedIn(refused.stderr))).code).toBe(0);
    expect((await vendor.inspect()).operatorLimit?.limit).toBe(2);

    const [ls, top] = await Promise.all([cli('ls', '--prefix', 'lock'), cli('top', '--once')]);
    expect(ls.stdout).toMatch(/TOKEN +LIMIT\nvendor +semaphore +0\/2 .* 2 by OPERATOR [\d.]+ m?s ago\n$/);
    expect(top.stdout).toMatch(/^lock:vendor .* 2 by OPERATOR .* ago\nlock:other .* -$/m);

    const kept = await cli('limit', 'vendor', '--remove');
    expect(kept.code).toBe(64);
    expect((await cli(...suggestedIn(kept.stderr))).code).toBe(0);
    expect((await cli('ls', '--all')).stdout).not.toMatch(/LIMIT|OPERATOR/);
  });

  test('limit 0 pauses, and every command says so', { tags }, async () => {
    const { cli, app } = await start();
    const vendor = app('lock').semaphore('vendor', { limit: 5, waitMs: 600_000 });
    const say = async (...args: string[]) => (await cli(...args, '--prefix', 'lock')).stdout;
    await vendor.use(() => {});
    const paused = await say('limit', 'vendor', '0');
    expect(await say('audit')).not.toContain('PAUSED');
    const call = vendor.use(() => 'ran', 3);
    await eventually(async () => (await vendor.inspect()).queueLength === 1);
    for (const text of [await say('ls'), await say('top', '--once')])
      expect(text).toMatch(/vendor .* PAUSED by OPERATOR [\d.]+ m?s ago/);
    expect(await say('show', 'vendor')).toMatch(/0 \(paused\), set by an operator [\d.]+ m?s ago/);
    expect(await say('audit')).toMatch(/PAUSED +lock:vendor +\(for [\d.]+ m?s, (<=)?1 waiting\)/);
    expect((await cli(...suggestedIn(paused))).stdout).toContain('resumed, limit now 5');
    expect(await call).toBe('ran');
  });

  test('limit tells an idle semaphore from the key that a removed limit has left', {
    tags: ['extended'],
  }, async () => {
    const { cli, app } = await start();
    for (const change of ['2', '--remove']) expect((await cli('limit', 'api', change)).code).toBe(0);
    await app('lock').semaphore('api', { limit: 5 }).acquire();
    for (const change of ['2', '--remove']) expect((await cli('limit', 'api', change)).code).toBe(64);

    await app(false)
      .semaphore('api', { limit: 5 })
      .use(() => {});
    for (const change of ['2', '3', '--remove']) expect((await cli('limit', 'api', change)).code).toBe(0);
  });
});

describe('without --prefix, limit', { tags: ['extended'] }, () => {
  test('is not refused because of locks with that name', async () => {
    const { cli, app } = await onServers(1);
    await app('lock').lock('exports').acquire();
    expect((await cli('limit', 'exports', '2')).code).toBe(0);
    expect((await app(false).semaphore('exports').inspect()).limit).toBe(2);
  });

  test('finds the semaphore among many locks with that name', async () => {
    const { cli, app } = await onServers(1);
    for (let i = 0; i < 12; i++) await app(`a${i}`).lock('exports').acquire();
    await app('z').semaphore('exports', { limit: 5 }).acquire();
    expect((await cli('limit', 'exports', '2')).stderr).toContain('"holdfast limit exports 2 --prefix z"');
  });

  test('changes a semaphore that exists with and without a prefix, and names the other', async () => {
    const { cli, app } = await onServers(1);
    for (const prefix of ['lock', false] as const)
      await app(prefix)
        .semaphore('api', { limit: 5 })
        .use(() => {});
    for (const permits of ['2', '3'])
      expect(await cli('limit', 'api', permits)).toMatchObject({
        code: 0,
        stderr: expect.stringContaining('--prefix lock'),
      });
  });

  test('does not take an earlier limit that reached nobody for the semaphore, but can remove it', async () => {
    const { cli, app } = await onServers(1);
    expect((await cli('limit', 'api', '2')).code).toBe(0);
    await app('lock').semaphore('api', { limit: 5 }).acquire();
    expect((await cli('limit', 'api', '1')).code).toBe(64);
    expect((await cli('limit', 'api', '--remove')).stdout).toContain("operator's limit of 2 removed");
  });
});

test("at 80 columns, the live view counts an operator's limit, and keeps its age", () => {
  const entry: Entry = {
    ...placeholderEntry('billing:vendor:payments:europe', 'semaphore', 'cooling down, available in 59 min'),
    held: 100,
    limit: 100,
    queueLength: 3,
    operatorLimit: { limit: 100, setAgoMs: 6_000_000, overrides: 500 },
  };
  const snapshot = { entries: [entry], looked: 1, cut: undefined, denied: 0 };
  const lines = screen(snapshot, START, { columns: 80, rows: 24 }).map(stripVTControlCharacters);
  expect(lines[0]).toContain("1 with an operator's limit");
  expect(lines[3]).toMatch(/ 3 +100 by OPERATOR 100 min ago$/);
});

describe('without --prefix and without SCAN, limit', () => {
  async function start() {
    const { cli, app, clients } = await onServers(1);
    await clients[0]?.call('ACL', 'SETUSER', 'default', '-scan');
    return { cli, app };
  }

  test("refuses a semaphore under the manual's prefix", async () => {
    const { cli, app } = await start();
    const vendor = app('lock').semaphore('vendor', { limit: 10 });
    await vendor.acquire();
    const refused = await cli('limit', 'vendor', '2');
    expect(refused).toMatchObject({ code: 64, stdout: '' });
    expect((await cli(...suggestedIn(refused.stderr))).code).toBe(0);
    expect((await vendor.inspect()).limit).toBe(2);
  });

  test('refuses an idle one too, but not a lock', { tags: ['extended'] }, async () => {
    const { cli, app } = await start();
    await app('lock')
      .semaphore('idle', { limit: 10 })
      .use(() => {});
    await app('lock').lock('plain').acquire();
    for (const change of ['2', '--remove']) expect((await cli('limit', 'idle', change)).code).toBe(64);
    expect((await cli('limit', 'plain', '2')).code).toBe(0);
  });

  test('says every time that it cannot rule out another prefix', { tags: ['extended'] }, async () => {
    const { cli, app } = await start();
    const note = expect.stringContaining('the search under other prefixes was incomplete');
    await app('shop').semaphore('vendor', { limit: 10 }).acquire();
    for (const change of ['2', '2', '--remove'])
      expect(await cli('limit', 'vendor', change)).toMatchObject({ code: 0, stderr: note });
    await app(false).semaphore('vendor', { limit: 10 }).acquire();
    const { stdout, stderr } = await cli('limit', 'vendor', '3', '--json');
    expect([JSON.parse(stdout), JSON.parse(stderr)]).toMatchObject([{ limit: 3, note }, { note }]);
    expect(await cli('limit', 'vendor', '3', '--prefix', 'shop')).toMatchObject({ code: 0, stderr: '' });
  });
});

test("limit cannot rule out a prefix that the user's ACL rule hides", { tags: ['extended'] }, async () => {
  const { cli, app, clients } = await onServers(1);
  await app('shop')
    .semaphore('vendor', { limit: 10 })
    .use(() => {});
  await clients[0]?.call('ACL', 'SETUSER', 'default', 'resetkeys', '~vendor', '~holdfast:*');
  for (const permits of ['2', '3'])
    expect((await cli('limit', 'vendor', permits)).stderr).toContain('was incomplete');
});

test("a limit below the permits in use is shown only if it is an operator's", async () => {
  const { cli, app } = await onServers(1);
  const web = app('lock').semaphore('vendor', { limit: 10 });
  const batch = app('lock').semaphore('vendor', { limit: 3 });
  await batch.acquire();
  await web.acquire(6);
  await (await batch.tryAcquire())?.release();
  const read = async () => {
    const results = await Promise.all([cli('show', 'lock:vendor'), cli('ls')]);
    return results.map(({ stdout }) => /(?:State:|vendor +semaphore) +(.*?)(?:\n| {2})/.exec(stdout)?.[1]);
  };
  expect(await read()).toEqual(['7 permits held', '7']);
  await web.setLimit(3);
  expect(await read()).toEqual(['7 of 3 permits held', '7/3']);
});
