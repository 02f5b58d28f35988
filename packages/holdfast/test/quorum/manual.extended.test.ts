/** The programs of the Redlock guide, and the runbook's move between one server and a quorum. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import { eventually } from '../../../testkit/src/index.ts';
import type { Holdfast, Lock, Semaphore } from '../../src/index.ts';
import { Nodes, openQuorum } from './support/nodes.ts';

const ROOT = new URL('../../../../', import.meta.url);

function codeUnder(page: string, heading: string): string {
  const text = readFileSync(new URL(`docs/${page}`, ROOT), 'utf8');
  const [, code] = /```js\n(.*?)```/s.exec(text.split(`# ${heading}\n`)[1] ?? '') ?? [];
  if (code === undefined) throw new Error(`${page} has no program under "${heading}"`);
  return code;
}

test.each(['With ioredis', 'With node-redis'])(
  'the program "%s" runs while a node is down',
  async (heading) => {
    await using nodes = await Nodes.start();
    await nodes.server(0).kill9();
    const env = { ...process.env, REDIS_URLS: nodes.servers.map(({ url }) => url).join() };
    const args = ['--input-type=module', '--eval', codeUnder('guides/redlock.md', heading)];
    const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: ROOT, env });
    expect(stdout).toMatch(/^held on a majority; token \d+$/m);
  },
);

type Usable = Lock | Semaphore;
type UseBoth = (from: Usable, to: Usable, work: () => Promise<void>) => Promise<void>;
const STEP = codeUnder('operations/operating.md', 'Move from one server to a quorum');
const { useBoth }: { useBoth: UseBoth } = await import(`data:text/javascript,${encodeURIComponent(STEP)}`);

describe.each([
  { direction: 'to a quorum', before: 1, after: 3 },
  { direction: 'back to one server', before: 3, after: 1 },
])('the move $direction', ({ before, after }) => {
  test.each([
    { kind: 'lock', limit: 1, open: (one: Holdfast): Usable => one.lock('job') },
    { kind: 'semaphore', limit: 2, open: (one: Holdfast): Usable => one.semaphore('job', { limit: 2 }) },
  ])('never exceeds the limit of a $kind, which works afterwards', async ({ limit, open }) => {
    await using nodes = await Nodes.start();
    await using old = await openQuorum(nodes.servers.slice(0, before), { prefix: 'old' });
    await using next = await openQuorum(nodes.servers.slice(0, after), { prefix: 'new' });
    const [from, to] = [open(old.holdfast), open(next.holdfast)];
    let [holders, most] = [0, 0];
    const work = async () => {
      most = Math.max(most, ++holders);
      await sleep(5);
      holders--;
    };
    const versions = [() => from.use(work), () => useBoth(from, to, work), () => to.use(work)];
    const replicas = Array.from({ length: 4 }, () => ({ version: 0, jobs: [0, 0, 0] }));
    let isOver = false;
    const running = Promise.all(
      replicas.map(async (replica) => {
        while (!isOver) {
          const { version, jobs } = replica;
          await versions[version]?.();
          jobs[version] = (jobs[version] ?? 0) + 1;
        }
      }),
    );
    try {
      for (const version of [0, 1, 2])
        for (const replica of replicas) {
          replica.version = version;
          await Promise.race([running, eventually(() => (replica.jobs[version] ?? 0) >= 3)]);
        }
    } finally {
      isOver = true;
      await running;
    }
    expect(most).toBeLessThanOrEqual(limit);
    // In a quorum, the server that both instances have used is now needed for a majority.
    await nodes.server(2).kill9();
    expect(await to.use(() => 'served')).toBe('served');
  });
});

test("a rollback with the quorum's prefix is told why its semaphore fails", async () => {
  await using nodes = await Nodes.start();
  await using quorum = await nodes.open();
  await using single = await openQuorum(nodes.servers.slice(0, 1));
  await quorum.holdfast.semaphore('job', { limit: 2 }).use(() => quorum.drain());
  await expect(single.holdfast.semaphore('job', { limit: 2 }).acquire()).rejects.toThrow(
    /one server and a quorum store a semaphore differently; give each its own prefix/,
  );
});
