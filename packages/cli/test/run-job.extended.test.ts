/**
 * The work of a job stays inside its lock, with `holdfast run` as with flock(1) and timeout(1). The witness is
 * a file that the job and the next holder append to.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  eventually,
  type RedisProcess,
  startProxy,
  startServer,
  temporaryFolder,
} from '../../testkit/src/index.ts';
import { PROGRAM } from './support/cli.ts';
import { running } from './support/leftovers.ts';
import { hasTmux, Terminal } from './support/tmux.ts';

let server: RedisProcess;
let redis: Redis;
let holdfast: Holdfast;
const root = temporaryFolder();

beforeAll(async () => {
  server = await startServer();
  redis = new Redis(server.url);
  holdfast = new Holdfast(redis, { prefix: false, waitMs: 50_000 });
});
afterAll(async () => {
  await holdfast?.close();
  redis?.disconnect();
  await server?.shutdown();
});

function works(file: string, ...args: string[]): boolean {
  const { status } = spawnSync(file, args);
  if (status !== 0) console.warn(`\nNOT RUN: the tests of holdfast run that need ${file}\n`);
  return status === 0;
}
/** Runs a command as PID 1, as a container without an init process does. */
const CONTAINER = ['unshare', '--map-root-user', '--pid', '--kill-child', '--mount-proc'] as const;
const hasContainers = works(...CONTAINER, 'true');
const hasLinuxTools = existsSync('/proc/self/stat') && works('flock', root, 'timeout', '60', 'true');

/** These loops also end when the test folder is removed. */
const UNTIL_TOLD = 'while [ -e rows ] && [ ! -e finish ]; do sleep 0.1; done';
const FILES = {
  rows: '',
  'step.sh': `exec 2> /dev/null; ulimit -c 0
finish() { trap '' TERM INT HUP QUIT; sleep 0.5; echo finished >> rows; exit; }
trap finish TERM INT HUP QUIT; echo started >> rows; ${UNTIL_TOLD}; finish`,
  'stubborn.sh': `trap 'echo term >> rows' TERM; echo started >> rows; ${UNTIL_TOLD}; echo finished >> rows`,
  'job.sh': 'sh step.sh\ntrue',
  'package.json': JSON.stringify({ scripts: { job: 'sh step.sh && true' } }),
};
const IN_ORDER = ['started', 'finished', 'next'];
const STUBBORN = ['sh', '-c', 'sh stubborn.sh; true'];

/** A folder with the scripts, and a lock of the same name. */
class Site {
  readonly dir = temporaryFolder();
  readonly name = basename(this.dir);

  constructor() {
    for (const [file, text] of Object.entries(FILES)) writeFileSync(join(this.dir, file), text);
  }

  get rows(): string[] {
    return readFileSync(join(this.dir, 'rows'), 'utf8').split('\n').filter(Boolean);
  }

  wrote(count: number): Promise<unknown> {
    return eventually(() => this.rows.length >= count, { withinMs: 40_000, what: `${count} rows` });
  }

  finish(): void {
    writeFileSync(join(this.dir, 'finish'), '');
  }

  holdfastRun(...options: string[]): string[] {
    return [process.execPath, PROGRAM, 'run', this.name, '--url', server.url, ...options, '--'];
  }

  start(...[file = '', ...args]: string[]) {
    const env = { ...process.env, npm_config_update_notifier: 'false' };
    const child = spawn(file, args, { cwd: this.dir, env, stdio: ['ignore', 'ignore', 'pipe'] });
    const pid = child.pid as number;
    running.add(pid);
    child.once('exit', () => running.delete(pid));
    let stderr = '';
    child.stderr.on('data', (chunk) => {
      stderr += chunk;
    });
    const says = (pattern: RegExp) =>
      eventually(() => pattern.test(stderr), { withinMs: 30_000, what: String(pattern) });
    return { child, says, exitCode: once(child, 'exit').then(([code]) => code) };
  }

  nextHolder(): Promise<void> {
    return holdfast.lock(this.name).use(() => appendFileSync(join(this.dir, 'rows'), 'next\n'));
  }
}

const JOBS = {
  'a plain command': ['sh', 'step.sh'],
  'a script': ['sh', 'job.sh'],
  'npm run': ['npm', 'run', 'job'],
  'a pipeline': ['sh', '-c', 'sh step.sh | cat'],
};
const ENDINGS = ['itself', 'SIGTERM', 'SIGINT', 'SIGHUP', 'SIGQUIT', 'its time limit'] as const;

/**
 * timeout(1) exits without passing a signal on if it arrives before `fork()` has returned in the parent. On a
 * busy machine, the job can be running by then. Once the job has started, timeout sleeps only to wait for it.
 */
function timeoutIsWaiting(pid: number | undefined): Promise<unknown> {
  const isSleeping = () => /^State:\s+S/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  return eventually(isSleeping, { withinMs: 30_000, what: 'timeout to wait for its job' });
}

async function rowsOf(tool: 'holdfast' | 'flock', command: string[], ending: (typeof ENDINGS)[number]) {
  const site = new Site();
  // The limit has to leave a busy machine time to start the job.
  const limit = ending !== 'its time limit' ? '60s' : command[0] === 'npm' ? '15s' : '3s';
  const wrapper =
    tool === 'flock' ? ['timeout', limit, 'flock', 'lock'] : site.holdfastRun('--at-most', limit);
  const { child, exitCode } = site.start(...wrapper, ...command);
  await site.wrote(1);
  if (tool === 'flock' && ending.startsWith('SIG')) await timeoutIsWaiting(child.pid);
  const next =
    tool === 'flock' ? site.start('flock', 'lock', '-c', 'echo next >> rows').exitCode : site.nextHolder();
  if (ending === 'itself') site.finish();
  else if (ending !== 'its time limit') child.kill(ending);
  await next;
  expect((await exitCode) === 124).toBe(ending === 'its time limit');
  return site.rows;
}

describe.concurrent.each(Object.entries(JOBS))('%s', (kind, command) => {
  for (const ending of ENDINGS)
    test.runIf(hasLinuxTools)(
      `ended by ${ending} finishes before the next holder starts`,
      { tags: ending === 'SIGTERM' ? [] : ['extended', 'nightly'] },
      async () => {
        // Node.js does not pass on the descriptor that flock locks, so flock does not cover the steps of npm.
        const tools =
          kind === 'npm run' && ending !== 'itself'
            ? (['holdfast'] as const)
            : (['holdfast', 'flock'] as const);
        const rows = await Promise.all(tools.map((tool) => rowsOf(tool, command, ending)));
        expect(rows).toEqual(tools.map(() => IN_ORDER));
      },
    );

  test('ended by a lost lease finishes before run exits', { tags: ['extended', 'nightly'] }, async () => {
    const site = new Site();
    const { exitCode } = site.start(...site.holdfastRun('--ttl', '6s'), ...command);
    await site.wrote(1);
    await redis.del(site.name);
    expect(await exitCode).toBe(76);
    expect(site.rows).toEqual(['started', 'finished']);
  });
});

/** Resolves once the lock's expiry has moved. */
async function renewal({ name }: Site): Promise<void> {
  let last = Number.POSITIVE_INFINITY;
  await eventually(
    async () => {
      const before = last;
      last = await redis.pttl(name);
      return last > before;
    },
    { withinMs: 30_000, what: 'a renewal' },
  );
}

describe.concurrent('a step that outlives its script', () => {
  test('keeps the lock renewed, gets a second signal, and is not killed by --kill-after', async () => {
    const site = new Site();
    const { child, says, exitCode } = site.start(
      ...site.holdfastRun('--ttl', '6s', '--kill-after', '1ms'),
      ...STUBBORN,
    );
    await site.wrote(1);
    const next = site.nextHolder();
    child.kill('SIGTERM');
    await says(/its process (group )?\d+ is still running; holding the lock/);
    await Promise.all([site.wrote(2), renewal(site)]);
    child.kill('SIGTERM');
    await site.wrote(3);
    site.finish();
    await next;
    expect(site.rows).toEqual(['started', 'term', 'term', 'finished', 'next']);
    expect(await exitCode).toBe(143);
  });

  test.each([
    [124, '--at-most', '4s'],
    [76, '--ttl', '6s'],
  ])('is still supervised: exit code %i', async (code, ...option) => {
    const site = new Site();
    const { child, exitCode } = site.start(
      ...site.holdfastRun(...option, '--kill-after', '100ms'),
      ...STUBBORN,
    );
    // The step shares this pipe, which closes only when it has exited.
    const closed = once(child, 'close');
    await site.wrote(1);
    child.kill('SIGTERM');
    await site.wrote(2);
    if (code === 76) await redis.del(site.name);
    expect(await exitCode).toBe(code);
    await closed;
  });

  test('keeps the lock if SIGUSR1 has killed the script', async () => {
    const site = new Site();
    const { child, says } = site.start(...site.holdfastRun(), ...JOBS['a script']);
    await site.wrote(1);
    child.kill('SIGUSR1');
    await says(/still running/);
    site.finish();
    await site.nextHolder();
    expect(site.rows).toEqual(IN_ORDER);
  });

  test.each([
    ['KILL', 137],
    ['ALRM', 142],
  ])('keeps the lock if another process has killed the script with SIG%s', async (signal, code) => {
    const site = new Site();
    const script = `(kill -${signal} $$; sh step.sh); true`;
    const { says, exitCode } = site.start(...site.holdfastRun(), 'sh', '-c', script);
    await site.wrote(1);
    const next = site.nextHolder();
    await Promise.race([next, says(/still running/)]);
    site.finish();
    await next;
    expect(site.rows).toEqual(IN_ORDER);
    expect(await exitCode).toBe(code);
  });

  test('is left alone, without the lock, if the script exits by itself', async () => {
    const site = new Site();
    expect(await site.start(...site.holdfastRun(), 'sh', '-c', 'sh stubborn.sh & exit 3').exitCode).toBe(3);
    await site.wrote(1);
    await site.nextHolder();
    site.finish();
    await site.wrote(3);
    expect(site.rows).toEqual(['started', 'next', 'finished']);
  });

  test.runIf(hasLinuxTools).each(['SIGTERM', 'its time limit'] as const)(
    'is ended by %s although it has its own process group',
    async (ending) => {
      expect(await rowsOf('holdfast', ['sh', '-c', 'timeout 60 sh step.sh; true'], ending)).toEqual(IN_ORDER);
    },
  );
});

describe.runIf(hasLinuxTools).concurrent('SIGINT', () => {
  /** bash continues after Ctrl-C unless its child dies of the signal. */
  function startCaller(site: Site, ...command: string[]) {
    const script = '"$@"; echo "continued after $?" >> rows';
    const { child, exitCode } = site.start('setsid', 'bash', '-c', script, 'caller', ...command);
    async function pressCtrlC(): Promise<void> {
      process.kill(-(child.pid as number), 'SIGINT');
      await exitCode;
    }
    return { pressCtrlC };
  }
  const trapping = (action: string) => [
    'sh',
    '-c',
    `trap '${action}' INT; echo started >> rows; ${UNTIL_TOLD}`,
  ];

  test.each(['flock', 'holdfast'])('stops the script that called %s', async (tool) => {
    const site = new Site();
    const wrapper = tool === 'flock' ? ['flock', 'lock'] : site.holdfastRun();
    const { pressCtrlC } = startCaller(site, ...wrapper, ...trapping('-'));
    await site.wrote(1);
    await pressCtrlC();
    expect(site.rows).toEqual(['started']);
    expect(await redis.exists(site.name)).toBe(0);
  });

  test.each([3, 130])('leaves the exit code %i to a command that handles it', async (code) => {
    const site = new Site();
    const { pressCtrlC } = startCaller(site, ...site.holdfastRun(), ...trapping(`exit ${code}`));
    await site.wrote(1);
    await pressCtrlC();
    expect(site.rows).toEqual(['started', `continued after ${code}`]);
  });

  test("leaves the caller's pipe blocking", async () => {
    const site = new Site();
    const caller = ['sh', '-c', '{ "$@"; grep flags /proc/self/fdinfo/1; } | cat >> rows', 'caller'];
    await site.start(...caller, ...site.holdfastRun(), 'sh', '-c', `kill -INT $PPID; ${UNTIL_TOLD}`).exitCode;
    expect(site.rows).toEqual(['flags:\t01']);
  });

  test('is only an exit code if run did not receive it', async () => {
    const site = new Site();
    expect(await site.start(...site.holdfastRun(), 'sh', '-c', 'kill -INT $$').exitCode).toBe(130);
  });

  test.runIf(hasContainers)('is only an exit code as PID 1', async () => {
    const site = new Site();
    const command = ['sh', '-c', `kill -INT $PPID; ${UNTIL_TOLD}`];
    expect(await site.start(...CONTAINER, ...site.holdfastRun(), ...command).exitCode).toBe(130);
  });
});

describe.runIf(hasContainers).concurrent('in a container', () => {
  const NO_PROC = 'mount -t tmpfs none /proc';
  const STOPS_RUN =
    'timeout --foreground 60 sh step.sh & until [ -s rows ]; do sleep 0.1; done; kill $PPID; wait';

  test.each([
    ['whose PID 1 does not reap zombies', 'exec "$@"', [], 143],
    ['without /proc', `${NO_PROC}; "$@"; exit $?`, [], 143],
    [
      'with neither, given a time limit',
      `${NO_PROC}; exec "$@"`,
      ['--at-most', '3s', '--kill-after', '1s'],
      124,
    ],
  ])('%s, a stopped job finishes and frees its lock', async (_, init, options, code) => {
    const site = new Site();
    const { exitCode } = site.start(
      ...CONTAINER,
      'sh',
      '-c',
      init,
      'init',
      ...site.holdfastRun(...options),
      'sh',
      '-c',
      STOPS_RUN,
    );
    await site.wrote(1);
    await site.nextHolder();
    expect(site.rows).toEqual(IN_ORDER);
    expect(await exitCode).toBe(code);
  });
});

test.concurrent.each([
  ['blocking', 'yes'],
  ['non-blocking', `"${process.execPath}" -e 'process.stdout.write("y\\n".repeat(1e6))'`],
])('a full %s pipe delays only the messages', async (_, flood) => {
  const site = new Site();
  const logged = `"$@" 2>&1 | { ${UNTIL_TOLD}; grep holdfast: >&2; }`;
  const run = site.holdfastRun('--verbose', '--at-most', '3s');
  const { says } = site.start('sh', '-c', logged, 'sh', ...run, 'sh', '-c', `${flood} & sh step.sh`);
  await site.wrote(1);
  await site.nextHolder();
  expect(site.rows).toEqual(IN_ORDER);
  site.finish();
  await says(/acquired.*started the command.*timed out.*released/s);
});

test.concurrent('the command does not start if a slow server lets the lease expire first', async () => {
  await using proxy = await startProxy(server);
  // The grant arrives in time, but the reply to the first renewal cannot.
  proxy.delay({ downMs: 700 });
  const site = new Site();
  const run = site.holdfastRun(
    '--url',
    `redis://127.0.0.1:${proxy.port}`,
    '--ttl',
    '1200ms',
    '--wait',
    '30s',
  );
  const { says, exitCode } = site.start(...run, 'sh', '-c', 'echo started >> rows');
  expect(await exitCode).toBe(76);
  expect(site.rows).toEqual([]);
  await says(/the command was not started/);
});

test.concurrent('a free lock is not reported as busy if each grant expires on its way', async () => {
  await using proxy = await startProxy(server);
  proxy.delay({ downMs: 100 });
  const site = new Site();
  const options = `--url redis://127.0.0.1:${proxy.port} --ttl 80ms --no-wait --busy-exit 0 --quiet`;
  const { says, exitCode } = site.start(...site.holdfastRun(...options.split(' ')), 'true');
  expect(await exitCode).toBe(76);
  await says(/--ttl.*the command was not started/);
});

describe.runIf(hasTmux('holdfast run on a terminal')).concurrent('on a terminal', () => {
  async function typed(site: Site, line: string) {
    const terminal = new Terminal(site.name);
    terminal.type(`cd ${site.dir}; ${line}`, 'Enter');
    await site.wrote(1);
    return Object.assign(terminal, { [Symbol.dispose]: () => terminal.close() });
  }

  test('Ctrl-S delays only the messages', async () => {
    const site = new Site();
    using terminal = await typed(site, `${site.holdfastRun('--at-most', '3s').join(' ')} sh job.sh`);
    terminal.type('C-s');
    await site.nextHolder();
    expect(site.rows).toEqual(IN_ORDER);
    terminal.type('C-q');
    await terminal.shows(/timed out/);
  });

  test.each(['the wait for the lock', 'a command that exits with 130'])(
    'Ctrl-C stops the calling script during %s',
    async (phase) => {
      const site = new Site();
      const isBusy = phase === 'the wait for the lock';
      await using _ = isBusy ? await holdfast.lock(site.name).acquire({ ttlMs: 60_000 }) : undefined;
      const script = `trap 'echo exited >> rows' EXIT; echo started >> rows
${site.holdfastRun('--wait', '1m').join(' ')} sh -c 'trap "exit 130" INT; echo migrating; ${UNTIL_TOLD}'
echo continued >> rows`;
      writeFileSync(join(site.dir, 'deploy.sh'), script);
      using terminal = await typed(site, 'bash deploy.sh');
      await terminal.shows(isBusy ? /waiting for holdfast-/ : /migrating/);
      terminal.type('C-c');
      await site.wrote(2);
      expect(site.rows).toEqual(['started', 'exited']);
    },
  );

  test('a second Ctrl-C ends a background step, which ignores SIGINT', async () => {
    const site = new Site();
    using terminal = await typed(site, `${site.holdfastRun().join(' ')} sh -c 'sh step.sh & wait'`);
    terminal.type('C-c');
    await terminal.shows(/still running/);
    terminal.type('C-c');
    await site.nextHolder();
    expect(site.rows).toEqual(IN_ORDER);
  });

  test.runIf(hasLinuxTools)('a run under setsid survives the logout', async () => {
    const site = new Site();
    const run = site.holdfastRun('--ttl', '6s').join(' ');
    (await typed(site, `setsid ${run} sh job.sh > log 2>&1 < /dev/null &`)).close();
    await renewal(site);
    expect(site.rows).toEqual(['started']);
    site.finish();
    await site.nextHolder();
    expect(site.rows).toEqual(IN_ORDER);
  });
});
