/** The programs of the Redlock guide, and the runbook's move between one server and a quorum. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, test, vi } from 'vitest';
import { eventually } from '../../../testkit/src/index.ts';
import type { Holdfast, Lock, Semaphore } from '../../src/index.ts';
import { Nodes, openQuorum } from './support/nodes.ts';

const ROOT = new URL('../../../../', import.meta.url);

function codeUnder(page: string, heading: string): string {
  const text = readFileSync(new URL(page, ROOT), 'utf8');
  const [, code] = /```js\n(.*?)```/s.exec(text.split(`# ${heading}\n`)[1] ?? '') ?? [];
  if (code === undefined) throw new Error(`${page} has no program under "${heading}"`);
  return code;
}

test.each([
  ['With ioredis', 'docs/guides/redlock.md'],
  ['A quorum with node-redis', 'examples/recipes/quorum-with-node-redis.md'],
])('the program "%s" runs while a node is down', async (heading, page) => {
  await using nodes = await Nodes.start();
  await nodes.server(0).kill9();
  const env = { ...process.env, REDIS_URLS: nodes.servers.map(({ url }) => url).join() };
  const args = ['--input-type=module', '--eval', codeUnder(page, heading)];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: ROOT, env });
  expect(stdout).toMatch(/^held on a majority; token \d+$/m);
});

type Usable = Lock | Semaphore;
type UseBoth = (from: Usable, to: Usable, work: (signal: AbortSignal) => unknown) => Promise<void>;
const STEP = codeUnder('docs/operations/operating.md', 'Deploy twice').replace(
  "'holdfast'",
  `'${new URL('packages/holdfast/bundle/index.js', ROOT)}'`,
);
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

/** An instance on the first node, and one on all three. */
async function startMove() {
  const nodes = await Nodes.start();
  const old = await openQuorum(nodes.servers.slice(0, 1), { prefix: 'old' });
  const next = await openQuorum(nodes.servers, { prefix: 'new' });
  return {
    old: old.holdfast,
    next: next.holdfast,
    oldUrl: nodes.server(0).url,
    async [Symbol.asyncDispose]() {
      for (const one of [next, old, nodes]) await one[Symbol.asyncDispose]();
    },
  };
}

describe('deploying twice', () => {
  test.each(['old', 'next'] as const)('the work sees at once that its %s lease has expired', async (side) => {
    await using move = await startMove();
    const lockOf = (one: typeof side) => move[one].lock('job', { ttlMs: one === side ? 60_000 : 600_000 });
    let isAborted = false;
    const call = useBoth(lockOf('old'), lockOf('next'), (signal) => {
      // As after synchronous work: time has passed, but no timer has run.
      const later = performance.now() + 60_000;
      using _ = vi.spyOn(performance, 'now').mockReturnValue(later);
      isAborted = signal.aborted;
    });
    await expect(call).rejects.toMatchObject({ code: 'HOLDFAST_LEASE_LOST' });
    expect(isAborted).toBe(true);
  });

  test('the work does not begin if the old lease is lost during the wait for the new one', async () => {
    await using move = await startMove();
    const [from, to, work] = [move.old.lock('job'), move.next.lock('job'), vi.fn()];
    const rival = await to.acquire();
    const outcome = useBoth(from, to, work).catch((error) => error.code);
    await eventually(async () => (await move.next.inspect('job')).queueLength === 1);
    await from.forceRelease();
    await rival.release();
    expect(await outcome).toBe('HOLDFAST_LEASE_LOST');
    expect(work).not.toHaveBeenCalled();
  });

  test('only a reservation from before the first deployment has to be waited for', async () => {
    await using move = await startMove();
    const options = { minHoldMs: 600_000 };
    await move.old.lock('before', options).use(() => {});
    await useBoth(move.old.lock('after', options), move.next.lock('after', options), () => {});
    const isFree = async (one: Holdfast, name: string) => (await one.lock(name).tryUse(() => {})).acquired;
    expect(await isFree(move.next, 'before')).toBe(true);
    expect([await isFree(move.old, 'after'), await isFree(move.next, 'after')]).toEqual([false, false]);
  });
});

describe('stopping and switching', { tags: ['nightly'] }, () => {
  const TAKEN_MS = 2_000;
  const CLI = fileURLToPath(new URL('packages/cli/bin/holdfast.js', ROOT));
  const pool = (one: Holdfast) => one.semaphore('job', { limit: 1, slots: true });
  const lock = (one: Holdfast) => one.lock('job');
  const cooling = (one: Holdfast) => one.lock('job', { cooldownMs: TAKEN_MS });
  const reserve = (one: Usable) => one.use(() => {}, { minHoldMs: TAKEN_MS });
  const detach = async (one: Usable) => (await one.acquire()).detach({ ttlMs: TAKEN_MS });

  /** Step 2: whether the table has anything in the column HOLDER. */
  async function isListedAsTaken(url: string): Promise<boolean> {
    const { stdout } = await promisify(execFile)(process.execPath, [CLI, 'ls', '--url', url]);
    const [, , , holder = '-'] = /^old:job .*/m.exec(stdout)?.[0].split(/ {2,}/) ?? [];
    return holder !== '-';
  }

  test.each([
    { what: 'a reserved lock', open: lock, leave: reserve },
    { what: 'a reserved slot', open: pool, leave: reserve },
    { what: 'a detached lock', open: lock, leave: detach },
    { what: 'a detached slot', open: pool, leave: detach },
    { what: 'a cooldown', open: cooling, leave: (one: Usable) => one.acquire() },
  ])('outlasts $what', async ({ open, leave }) => {
    await using move = await startMove();
    const startedAt = Date.now();
    await leave(open(move.old));
    await move.old.close();
    await eventually(async () => !(await isListedAsTaken(move.oldUrl)), { withinMs: 60_000, everyMs: 300 });
    const to: Usable = open(move.next);
    expect(await to.use(() => Date.now() - startedAt)).toBeGreaterThanOrEqual(TAKEN_MS);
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
