/** The command line, the reviewer and the dashboard. */
import { execFile } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { sum } from '../../../stats.ts';
import type { Case, Setup, Side, Size } from '../case.ts';
import { scanLocks } from '../scan.ts';
import { holdfastOn, ioredis, LONG_MS, newName, noWork, PREFIX, times } from '../sides.ts';

const pathOf = (url: string): string => fileURLToPath(new URL(url, import.meta.url));
const CLI = pathOf('../../../../../cli/bin/holdfast.js');
const NODE = process.execPath;
const startsOf = (rounds: number): Size => ({ calls: 1, warmUpRounds: 1, rounds });

/** A call runs a program. Node cannot read the CPU time of a child, but the shell's `times` can. */
const program =
  (commandOf: (setup: Setup) => string[]): Side =>
  async (setup) => ({
    async run() {
      const args = ['-ec', '"$@" >/dev/null; times', 'bash', ...commandOf(setup)];
      const { stdout } = await promisify(execFile)('bash', args);
      const [, ofChildren = ''] = stdout.split('\n');
      const seconds = [...ofChildren.matchAll(/(\d+)m(\d+)\D(\d+)s/g)].map(
        ([, minutes, whole, fraction]) => 60 * Number(minutes) + Number(`${whole}.${fraction}`),
      );
      return { clientUs: 1e6 * sum(seconds) };
    },
  });

const serverOptions = ({ port }: Setup): string[] => [
  '--url',
  `redis://127.0.0.1:${port}`,
  '--prefix',
  PREFIX,
];

const seedOf =
  (locks: number, otherKeys: number) =>
  async (setup: Setup): Promise<void> => {
    const redis = await ioredis(setup);
    const holdfast = await holdfastOn(redis);
    await redis.eval("for i = 1, ARGV[1] do redis.call('set', 'session:' .. i, 'x') end", 0, otherKeys);
    await Promise.all(times(locks, () => holdfast.lock(newName()).acquire({ ttlMs: LONG_MS, renew: false })));
  };

/** A released lock leaves its fence for a while, under the prefix that `ls` scans. */
async function seedReleased(setup: Setup): Promise<void> {
  const holdfast = await holdfastOn(await ioredis(setup));
  for (let left = 100_000; left > 0; left -= 500)
    await Promise.all(times(500, () => holdfast.lock(newName()).use(noWork)));
  await seedOf(100, 0)(setup);
}

const ls = (what: string, seed: (setup: Setup) => Promise<void>): Case => ({
  name: `holdfast ls, ${what}`,
  peer: 'a script with SCAN, GET, PTTL',
  size: startsOf(2),
  seed,
  ours: program((setup) => [NODE, CLI, 'ls', ...serverOptions(setup)]),
  theirs: program(({ port }) => [NODE, pathOf('../scan-worker.js'), String(port)]),
});

const ROOT = pathOf('../../../../../../');
/** The command and the reviewer as the package ships them. In a clone, the command runs the unbundled reviewer. */
const SHIPPED = ['cli/bin', 'cli/bundle', 'review/bundle', 'review/grammars'].map((one) => `packages/${one}`);
const installedIn = ({ directory }: Setup): string => join(directory, 'node_modules/holdfast');
const treeOf = ({ directory }: Setup): string => join(directory, 'tree');

/** @param sources paths in this repository */
const review = (what: string, sources: readonly string[], size: Size): Case => ({
  name: `holdfast review, ${what}`,
  peer: "Node's start",
  topology: 'none',
  size,
  async seed(setup) {
    const copy = (path: string, to: string) => cpSync(join(ROOT, path), join(to, path), { recursive: true });
    for (const path of ['package.json', ...SHIPPED]) copy(path, installedIn(setup));
    for (const path of sources) copy(path, treeOf(setup));
  },
  ours: program((setup) => [
    NODE,
    join(installedIn(setup), 'packages/cli/bin/holdfast.js'),
    'review',
    treeOf(setup),
  ]),
  theirs: program(() => [NODE, '-e', '']),
});

/** Reads the dashboard's events until it has listed every lock. */
async function readList({ body, status }: Response): Promise<void> {
  let text = '';
  for await (const chunk of body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += chunk;
    if (text.includes('"complete":true')) return;
  }
  throw new Error(`the dashboard replied ${status}: ${text.slice(0, 200)}`);
}

const dashboardList = (locks: number, size: Size): Case => ({
  name: `dashboard, first list of ${locks.toLocaleString('en-US')} locks`,
  peer: 'SCAN, GET, PTTL',
  size,
  seed: seedOf(locks, 0),
  async ours(setup) {
    const { dashboard } = await import('holdfast/ui');
    const redis = await ioredis(setup);
    return async () => {
      const ui = dashboard(redis, { prefix: PREFIX, tokenFor: 'changes' });
      await readList(await ui.fetch(new Request('http://localhost/events')));
      await ui.close();
    };
  },
  async theirs(setup) {
    const redis = await ioredis(setup);
    return () => scanLocks(redis);
  },
});

export const TOOLS: readonly Case[] = [
  {
    name: 'holdfast run',
    peer: 'a script with a Mutex and spawn',
    size: startsOf(8),
    ours: program((setup) => [NODE, CLI, 'run', 'job', ...serverOptions(setup), '--', 'true']),
    theirs: program(({ port }) => [NODE, pathOf('../run-worker.js'), String(port), 'true']),
  },
  ls('100 locks among 100,000 keys', seedOf(100, 100_000)),
  ls('100 locks among 100,000 released ones', seedReleased),
  ls('5,000 locks', seedOf(5_000, 0)),
  review('one file', ['packages/review/test/cases/job-lock.ts'], startsOf(3)),
  review(
    'an application',
    ['packages/lab/src', 'packages/lab/test', 'packages/cli/src', 'packages/cli/test'],
    {
      calls: 1,
      warmUpRounds: 0,
      rounds: 1,
    },
  ),
  dashboardList(100, { calls: 10, warmUpRounds: 5, rounds: 10 }),
  dashboardList(5_000, { calls: 1, warmUpRounds: 2, rounds: 5 }),
];
