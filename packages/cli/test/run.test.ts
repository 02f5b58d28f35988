/** `holdfast run`, end to end on a real server. */

import { once } from 'node:events';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  eventually,
  isAlive,
  listProcesses,
  type RedisProcess,
  startProxy,
  startServer,
} from '../../testkit/src/index.ts';
import { folder, lineIn, run, start } from './support/cli.ts';
import { hasTmux, Terminal } from './support/tmux.ts';

let server: RedisProcess;
let redis: Redis;
const dir = folder();
let number = 0;
const fresh = () => `job:${++number}`;
const freshFile = () => join(dir, `file-${++number}`);

beforeAll(async () => {
  server = await startServer();
  redis = new Redis(server.url);
});
afterAll(async () => {
  redis?.disconnect();
  await server?.shutdown();
});

/** For a command that goes on; not for ever, whatever becomes of the test. */
const ON = 'i=0; while [ $((i += 1)) -lt 600 ]; do sleep 0.1; done';

/** Shell code that waits until `file` exists, or until the test folder is removed. */
const untilExists = (file: string): string => `while [ -d ${dir} ] && [ ! -e ${file} ]; do sleep 0.05; done`;
const ttlOf = (name: string) => redis.pttl(name);

/** Starts a command that says `ready` when it is, and holds the lock until it is ended. */
async function holder(name: string, options: readonly string[] = [], script = 'ready; exec sleep 100') {
  const file = freshFile();
  const line = `ready() { echo $$ > ${file}; }; ${script}`;
  const held = start(server.url, ['run', name, '--verbose', ...options, '--shell', '--', line]);
  const pid = Number(await lineIn(file));
  // Said when the guard knows it.
  await eventually(() => held.text.stderr.includes(`process group ${pid}\n`));
  return { ...held, command: pid };
}

describe('the command', () => {
  test('gets name, token and time; its input, output and exit code are its own', async () => {
    const name = fresh();
    const script =
      'cat; printf "%s|%s|%s" "$HOLDFAST_NAME" "$HOLDFAST_FENCING_TOKEN" "$HOLDFAST_EXPIRES_IN_MS"; printf err >&2; exit 7';
    const { code, stdout, stderr } = await run(
      server.url,
      ['run', name, '--ttl', '20s', '--', 'sh', '-c', script],
      {
        input: 'in\u0000put ',
      },
    );
    expect({ code, stderr }).toEqual({ code: 7, stderr: 'err' });
    const [text, token, ms] = stdout.split('|');
    expect(text).toBe(`in\u0000put ${name}`);
    expect(Number(token)).toBeGreaterThan(1.7e15);
    expect(Number(ms)).toBeGreaterThan(15_000);
    expect(Number(ms)).toBeLessThanOrEqual(20_000);
    expect(await redis.exists(name)).toBe(0);
  });

  test('holds the lock as long as it runs, renewed, and no longer', async () => {
    const name = fresh();
    const file = freshFile();
    const held = await holder(name, ['--ttl', '4s'], `ready; ${untilExists(file)}`);
    await redis.set(`${name}:unrenewed`, 1, 'PX', 4_000);
    await eventually(async () => (await redis.exists(`${name}:unrenewed`)) === 0);
    expect(await ttlOf(name)).toBeGreaterThan(0);
    writeFileSync(file, '');
    expect((await held.ended).code).toBe(0);
    expect(await redis.exists(name)).toBe(0);
  });

  test.each([
    ['that is not there', ['no-such-command-anywhere'], 127, /no-such-command-anywhere: command not found/],
    ['that may not be executed', [join(dir, 'plain')], 126, /permission denied/],
  ])('%s', async (_, words, code, sentence) => {
    writeFileSync(join(dir, 'plain'), 'no program');
    const name = fresh();
    const ended = await run(server.url, ['run', name, '--', ...words]);
    expect(ended).toMatchObject({ code, stdout: '' });
    expect(ended.stderr).toMatch(sentence);
    expect(ended.stderr.trim().split('\n')).toHaveLength(1);
    expect(await redis.exists(name)).toBe(0);
  });

  test('that a signal ends gives 128 and its number', { tags: ['extended'] }, async () => {
    const { code } = await run(server.url, ['run', fresh(), '--', 'sh', '-c', 'kill -USR1 $$']);
    expect(code).toBe(128 + constants.signals.SIGUSR1);
  });

  test('may be one line for the shell, and only one', { tags: ['extended'] }, async () => {
    const { code, stdout } = await run(server.url, [
      'run',
      fresh(),
      '--shell',
      '--',
      'echo one && false || exit 5',
    ]);
    expect({ code, stdout }).toEqual({ code: 5, stdout: 'one\n' });
    expect(await run(server.url, ['run', fresh(), '--shell', '--', 'echo', 'one'])).toMatchObject({
      code: 64,
    });
  });

  test.each([
    ['a pipe in quotes', 'date | wc -c', 127, /use --shell for a line/],
    ['a setting before the command', 'A=1', 127, /write env A=1 COMMAND…, or use --shell/],
    ['a word of the shell', 'cd', 127, /only a shell knows it: use --shell/],
    ['a space at the end', 'date ', 127, /"date ": .*white space stands/],
    ['a script of Windows', join(dir, 'crlf'), 127, /Windows line ends.*#!\/bin\/sh\\r; .*sed -i/],
    ['one that env starts', join(dir, 'crlf-env'), 127, /Windows line ends/],
    ['a script of a program that is not there', join(dir, 'nowhere'), 127, /not there: #!\/nowhere\/sh/],
    ['a folder', dir, 126, /it is a folder/],
  ])(
    'that cannot be run for %s: says what to do',
    { tags: ['extended'] },
    async (_, word, code, sentence) => {
      const script = (name: string, line: string) => writeFileSync(join(dir, name), line, { mode: 0o755 });
      script('crlf', '#!/bin/sh\r\ndate\r\n');
      script('crlf-env', '#!/usr/bin/env sh\r\ndate\r\n');
      script('nowhere', '#!/nowhere/sh\ndate\n');
      const ended = await run(server.url, ['run', fresh(), word, 'env']);
      expect(ended.stderr).toMatch(sentence);
      expect(ended).toMatchObject({ code, stdout: '' });
    },
  );

  test('keeps its options when -- was forgotten, whatever they look like', {
    tags: ['extended'],
  }, async () => {
    const name = fresh();
    const held = await holder(name);
    const second = ['run', name, '--no-wait', 'echo', '--limit', '1000', '-h'];
    expect(await run(server.url, second)).toMatchObject({ code: 75, stdout: '' });
    held.child.kill('SIGTERM');
    await held.ended;
    expect(await run(server.url, second)).toEqual({ code: 0, stdout: '--limit 1000 -h\n', stderr: '' });
  });

  test('keeps options of its own that look like ours', { tags: ['extended'] }, async () => {
    const { stdout } = await run(server.url, ['run', fresh(), '--', 'echo', '--ttl', '1s', '--json', '--']);
    expect(stdout).toBe('--ttl 1s --json --\n');
  });
});

test('a name of another kind: says with which option it works', { tags: ['extended'] }, async () => {
  const [lock, seats] = [fresh(), fresh()];
  await run(server.url, ['run', seats, '--limit', '2', '--', 'true']);
  expect((await run(server.url, ['run', seats, '--', 'true'])).stderr).toMatch(
    /; say --limit, or use another/,
  );
  await holder(lock);
  expect((await run(server.url, ['run', lock, '--limit', '2', '--', 'true'])).stderr).toMatch(
    /; leave out --limit, or use another/,
  );
});

describe('busy', () => {
  let name: string;
  beforeAll(async () => {
    name = fresh();
    await holder(name, ['--label', 'the first']);
  });

  test('a name with a space at its end is shown so that one sees it', { tags: ['extended'] }, async () => {
    const ended = await run(server.url, ['run', `${name} `, '--verbose', '--', 'true']);
    expect(ended.stderr).toMatch(/^holdfast: "job:\d+ ": acquired/);
  });

  test('ends at once with 75 and says who holds it', async () => {
    const { code, stdout, stderr } = await run(server.url, ['run', name, '--no-wait', '--', 'echo', 'ran']);
    expect({ code, stdout }).toEqual({ code: 75, stdout: '' });
    expect(stderr).toMatch(/^holdfast: job:\d+ is busy \(.+\/\d+ \(the first\), for .+\)\n$/);
  });

  test('--wait waits so long, --busy-exit says with which code, --quiet says nothing', {
    tags: ['extended'],
  }, async () => {
    const startedAt = performance.now();
    const args = ['run', name, '--wait', '700ms', '--busy-exit', '9', '--quiet', '--', 'echo', 'ran'];
    expect(await run(server.url, args)).toEqual({ code: 9, stdout: '', stderr: '' });
    expect(performance.now() - startedAt).toBeGreaterThan(700);
  });

  test('a long wait is reported only with --verbose', { tags: ['extended'] }, async () => {
    const waiting = /^holdfast: waiting for job:\d+ \(.+\/\d+ \(the first\), for .+\)$/m;
    const told = start(server.url, ['run', name, '--wait', 'forever', '--verbose', '--', 'true']);
    const silent = await run(server.url, ['run', name, '--wait', '2s', '--', 'true']);
    expect(silent.stderr).not.toMatch(waiting);
    await eventually(() => waiting.test(told.text.stderr));
    told.child.kill('SIGINT');
    await told.ended;
  });

  test.runIf(hasTmux('the line that a long wait prints on a terminal'))(
    'a long wait is reported on a terminal',
    { tags: ['extended'] },
    async () => {
      const terminal = new Terminal('run');
      try {
        terminal.holdfast(server.url, `run ${name} --wait 4s -- true`);
        await terminal.shows(/waiting for job:\d+ \([\s\S]*is busy[\s\S]*ended with 75/);
      } finally {
        terminal.shut();
      }
    },
  );

  test('a quick job with --at-least runs once, on machines whose clocks differ; ls and show say when it is free again', {
    tags: ['extended'],
  }, async () => {
    const [job, file] = [fresh(), freshFile()];
    const args = [
      'run',
      job,
      '--no-wait',
      '--at-least',
      '1m',
      '--ttl',
      '10s',
      '--shell',
      '--',
      `echo ran >> ${file}`,
    ];
    const machines = [await run(server.url, args), await run(server.url, args), await run(server.url, args)];
    expect(machines.map(({ code }) => code)).toEqual([0, 75, 75]);
    expect(machines[1]?.stderr).toMatch(/is busy \(held by nobody, free again in \d+ s\)/);
    expect(readFileSync(file, 'utf8')).toBe('ran\n');
    expect((await run(server.url, ['ls', job])).stdout).toMatch(/held by nobody, free again in \d+ s/);
    expect((await run(server.url, ['show', job])).stdout).toMatch(
      /State: +held by nobody, free again in \d+ s/,
    );
    expect(await ttlOf(job)).toBeGreaterThan(10_000);
  });

  test('--json tells it as one JSON document on stderr', async () => {
    const { stderr } = await run(server.url, ['run', name, '--no-wait', '--json', '--', 'true']);
    expect(JSON.parse(stderr)).toEqual({ note: expect.stringContaining('is busy') });
  });

  test('a wait that a signal ends leaves no place in the queue', { tags: ['extended'] }, async () => {
    const waiting = start(server.url, ['run', name, '--wait', 'forever', '--', 'echo', 'ran']);
    const queue = `holdfast:{${name}}:queue:`;
    await eventually(async () => (await redis.zcard(queue)) === 1);
    waiting.child.kill('SIGINT');
    expect(await waiting.ended).toMatchObject({ code: 130, stdout: '' });
    expect(await redis.zcard(queue)).toBe(0);
  });
});

test('who waited starts with a full lease as soon as the holder has ended', async () => {
  const name = fresh();
  const first = await holder(name, ['--ttl', '20s']);
  const next = start(server.url, [
    'run',
    name,
    '--ttl',
    '20s',
    '--',
    'sh',
    '-c',
    'echo $HOLDFAST_EXPIRES_IN_MS',
  ]);
  await eventually(async () => (await redis.zcard(`holdfast:{${name}}:queue:`)) === 1);
  first.child.kill('SIGTERM');
  expect((await first.ended).code).toBe(143);
  const { code, stdout } = await next.ended;
  expect(code).toBe(0);
  expect(Number(stdout)).toBeGreaterThan(15_000);
});

test('--wait counts for a server that is away, too; what was missing in the end is in the exit code', {
  tags: ['extended'],
}, async () => {
  const away = await startServer();
  try {
    await away.kill9();
    const waiting = start(away.url, ['run', 'x', '--wait', '1m', '--verbose', '--', 'echo', 'ran']);
    await eventually(() => waiting.text.stderr.includes('waiting for the server: '), { withinMs: 20_000 });
    await away.start();
    expect(await waiting.ended).toMatchObject({ code: 0, stdout: 'ran\n' });
    await away.kill9();
    const gone = await run(away.url, ['run', 'x', '--wait', '500ms', '--', 'echo', 'ran']);
    expect(gone).toMatchObject({ code: 69, stdout: '', stderr: expect.stringMatching(/; tried for /) });
  } finally {
    await away.shutdown();
  }
});

describe('signals', () => {
  test('SIGTERM to all processes of a unit reaches the command once', { tags: ['extended'] }, async () => {
    // A shell that waits hears each signal at once.
    const script = 'ready; while :; do sleep 20 > /dev/null 2>&1 & wait; done';
    const held = await holder(fresh(), [], `trap 'echo term' TERM; trap 'exit 3' USR1; ${script}`);
    const { pid } = held;
    const children = () =>
      listProcesses()
        .filter(({ parent }) => parent === pid)
        .map((child) => child.pid);
    // holdfast last, so that a pause of this process between two signals does not matter.
    const unit = [...children(), pid];
    expect(unit).toHaveLength(3);
    for (const one of unit) process.kill(one, 'SIGTERM');
    await eventually(() => held.text.stdout.includes('term'));
    // The guard that was hit has a successor.
    await eventually(() => children().some((one) => !unit.includes(one)));
    // One to us alone goes on, and after what became of the first.
    process.kill(pid, 'SIGTERM');
    await eventually(() => held.text.stdout.split('term').length > 2);
    process.kill(pid, 'SIGUSR1');
    expect(await held.ended).toMatchObject({ code: 3, stdout: 'term\nterm\n' });
  });

  test('SIGTERM of ours goes to the command, whose exit code counts, and the lock is released', async () => {
    const name = fresh();
    const held = await holder(name, [], `trap 'echo bye; exit 3' TERM; ready; ${ON}`);
    held.child.kill('SIGTERM');
    expect(await held.ended).toMatchObject({ code: 3, stdout: 'bye\n' });
    expect(await redis.exists(name)).toBe(0);
  });

  test('SIGTERM reaches what the command has started, too', { tags: ['extended'] }, async () => {
    const file = freshFile();
    const held = await holder(fresh(), [], `sleep 100 & echo $! > ${file}; ready; wait`);
    const grandchild = Number(await lineIn(file));
    held.child.kill('SIGTERM');
    await held.ended;
    await eventually(() => !isAlive(grandchild));
  });

  test('as long as a command ignores SIGTERM it holds the lock', { tags: ['extended'] }, async () => {
    const name = fresh();
    const file = freshFile();
    const held = await holder(name, [], `trap 'echo ignored' TERM; ready; ${untilExists(file)}; exit 4`);
    held.child.kill('SIGTERM');
    await eventually(() => held.text.stdout.includes('ignored'));
    expect((await run(server.url, ['run', name, '--no-wait', '--', 'true'])).code).toBe(75);
    writeFileSync(file, '');
    expect((await held.ended).code).toBe(4);
    expect(await redis.exists(name)).toBe(0);
  });

  test('SIGUSR1 goes to the command alone', { tags: ['extended'] }, async () => {
    const held = await holder(
      fresh(),
      [],
      "trap 'echo usr1; exit 0' USR1; ready; sleep 100 < /dev/null > /dev/null 2>&1 & wait",
    );
    held.child.kill('SIGUSR1');
    expect(await held.ended).toMatchObject({ code: 0, stdout: 'usr1\n' });
    process.kill(-held.command, 'SIGKILL'); // the sleep is left in the group
  });
});

describe('a lease that is lost', () => {
  test('ends the command with SIGTERM, and us with 76', async () => {
    const name = fresh();
    const held = await holder(name, ['--ttl', '4s']);
    await redis.del(name);
    const { code, stderr } = await held.ended;
    expect(code).toBe(76);
    expect(stderr).toMatch(/the lease is lost: .*; ending the command\n$/);
    expect(isAlive(held.command)).toBe(false);
  });

  test('ends a whole group that ignores SIGTERM, after --kill-after', { tags: ['extended'] }, async () => {
    const name = fresh();
    const file = freshFile();
    const stubborn = `trap '' TERM; ready; sh -c 'trap "" TERM; echo $$ > ${file}; ${ON}' & ${ON}`;
    const held = await holder(name, ['--ttl', '4s', '--kill-after', '500ms'], stubborn);
    const grandchild = Number(await lineIn(file));
    await redis.set(name, 'somebody-else');
    expect((await held.ended).code).toBe(76);
    for (const pid of [held.command, grandchild]) expect(isAlive(pid)).toBe(false);
    expect(await redis.get(name)).toBe('somebody-else');
  });

  test('that nobody can renew any more ends the command, --kill-after included, before the next one has the lock', {
    tags: ['extended'],
  }, async () => {
    await using proxy = await startProxy(server);
    const [name, file] = [fresh(), freshFile()];
    const options = ['--url', `redis://127.0.0.1:${proxy.port}`, '--ttl', '15s', '--kill-after', '3s'];
    const stubborn = `trap '' TERM; ready; i=0; while [ $((i += 1)) -lt 2000 ]; do echo on > ${file}; sleep 0.02; done`;
    const held = await holder(name, options, stubborn);
    await lineIn(file);
    proxy.silence('both', 'drop');
    const next = run(server.url, ['run', name, '--wait', '1m', '--shell', '--', `echo > ${file}-next`]);
    expect((await next).code).toBe(0);
    expect(isAlive(held.command)).toBe(false);
    expect(statSync(file).mtimeMs).toBeLessThan(statSync(`${file}-next`).mtimeMs);
    const { code, stderr } = await held.ended;
    expect(code).toBe(76);
    expect(stderr).toMatch(/nobody could renew the lease, which ends in .*; ending the command$/m);
  });

  test('is told with 76 also when the command ended by itself after it', { tags: ['extended'] }, async () => {
    const name = fresh();
    const held = await holder(name, ['--ttl', '20s'], 'ready; read line; exit 0');
    await held.ended.then(
      ({ code }) => expect(code).toBe(0), // its input is at its end: it ends at once
    );
    const late = fresh();
    const file = freshFile();
    const slow = await holder(late, ['--ttl', '20s'], `ready; ${untilExists(file)}; exit 0`);
    await redis.del(late);
    writeFileSync(file, '');
    const { code, stderr } = await slow.ended;
    expect(code).toBe(76);
    expect(stderr).toMatch(/the lease is lost/);
  });
});

describe('kill -9 of holdfast itself', () => {
  test('the guard ends the command at once; the lock is free when its ttl has run out', {
    tags: ['extended'],
  }, async () => {
    const name = fresh();
    const held = await holder(name, ['--ttl', '4s']);
    held.child.kill('SIGKILL');
    await once(held.child, 'exit');
    const leftMs = await ttlOf(name);
    expect(leftMs).toBeGreaterThan(0);
    await eventually(() => !isAlive(held.command));
    const { code } = await run(server.url, ['run', name, '--wait', '15s', '--', 'true']);
    expect(code).toBe(0);
  });

  test('the guard ends a group that ignores SIGTERM too', { tags: ['extended'] }, async () => {
    const held = await holder(fresh(), ['--kill-after', '1s'], `trap '' TERM; ready; ${ON}`);
    held.child.kill('SIGKILL');
    await eventually(() => !isAlive(held.command), { withinMs: 15_000 });
  });

  test('with --no-guard the command runs on', { tags: ['extended'] }, async () => {
    const file = freshFile();
    const held = await holder(fresh(), ['--no-guard'], `ready; ${untilExists(file)}; echo on > ${file}2`);
    held.child.kill('SIGKILL');
    await once(held.child, 'exit');
    writeFileSync(file, '');
    expect(await lineIn(`${file}2`)).toBe('on');
  });

  test('nothing of the guard is left after a run', { tags: ['extended'] }, async () => {
    const seconds = server.port; // identifies this guard among those of other test runs
    const held = await holder(fresh(), ['--kill-after', `${seconds}s`], 'ready; read line');
    await held.ended;
    await eventually(
      () => !listProcesses().some(({ command }) => command.endsWith(`holdfast-guard ${seconds}`)),
    );
  });
});

describe('a semaphore', () => {
  test('lets in as many as there are permits', async () => {
    const name = fresh();
    const first = await holder(name, ['--limit', '3', '--permits', '2']);
    await holder(name, ['--limit', '3']);
    const { code, stderr } = await run(server.url, ['run', name, '--limit', '3', '--no-wait', '--', 'true']);
    expect(code).toBe(75);
    expect(stderr).toContain('3 of 3 permits are held');
    first.child.kill('SIGTERM');
    await first.ended;
    expect(
      (await run(server.url, ['run', name, '--limit', '3', '--permits', '2', '--no-wait', '--', 'true']))
        .code,
    ).toBe(0);
  });
});

describe('a quorum', () => {
  test('runs with a minority down, and says which servers when there is no majority', async () => {
    const nodes = await Promise.all([startServer(), startServer(), startServer()]);
    const urls = nodes.map(({ url }) => url).join(',');
    try {
      const args = ['run', 'q', '--quorum', urls, '--', 'sh', '-c', 'echo $HOLDFAST_FENCING_TOKEN'];
      const held = await holder('q2', ['--quorum', urls, '--ttl', '6s']);
      const { stdout: listed } = await run(server.url, ['ls', '--quorum', urls]);
      expect(listed).toMatch(/^q2 +lock +1\/1 +\S+\/\d+ \(run sh\)/m);
      expect(await run(server.url, ['release', 'q2', '--quorum', urls, '--force'])).toMatchObject({
        code: 0,
      });
      expect((await held.ended).code).toBe(76);
      expect((await run(server.url, ['show', 'q2', '--quorum', urls])).stdout).toMatch(
        /free[\s\S]*RELEASED BY FORCE/,
      );
      await nodes[2]?.kill9();
      const { code, stdout } = await run(server.url, args);
      expect(code).toBe(0);
      expect(Number(stdout)).toBeGreaterThan(1.7e15);
      const audited = await run(server.url, ['audit', '--quorum', urls]);
      expect(audited).toMatchObject({ code: 0, stderr: expect.stringMatching(/^\S+ \S+ does not answer/) });
      await nodes[1]?.kill9();
      const refused = await run(server.url, args);
      expect(refused).toMatchObject({ code: 69, stdout: '' });
      expect(refused.stderr).toMatch(/2 of 3 servers are needed: .*nobody listens there/);
    } finally {
      await Promise.all(nodes.map((node) => node.shutdown()));
    }
  }, 60_000);
});
