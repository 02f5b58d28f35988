/** The manual's code reports a client that has given up reconnecting, and stays quiet during a shutdown. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { sharedServer } from '../../../packages/holdfast/test/suites/shared-server.ts';
import { eventually } from '../../../packages/testkit/src/index.ts';
import { runBatch } from '../src/batch.ts';
import { withLockIfPossible } from '../src/carry-on.ts';
import { leadOutbox } from '../src/leader.ts';
import { syncOnRequest } from '../src/run-once-more.ts';
import { workOnShards } from '../src/shards.ts';
import { importUnlessRunning } from '../src/skip-if-running.ts';
import { exchangeRates } from '../src/stale-while-refreshing.ts';

const server = sharedServer();
const CLOSED_CLIENT = { name: 'ClosedError', reason: 'client' };
const mustNotRun = () => expect.unreachable();

let logged: unknown[];
beforeEach(async () => {
  logged = [];
  for (const level of ['error', 'warn'] as const)
    vi.spyOn(console, level).mockImplementation((...args) => logged.push(args.at(-1)));
  await server.command('FLUSHALL');
  return () => vi.restoreAllMocks();
});

/** Clients that give up when they lose their connection. */
const CLIENTS = {
  async ioredis() {
    const client = new Redis(server.url, { retryStrategy: () => null }).on('error', () => {});
    return { client, id: await client.client('ID'), isOpen: () => client.status !== 'end' };
  },
  async 'node-redis'() {
    const client = createClient({ url: server.url, socket: { reconnectStrategy: false } });
    await client.on('error', () => {}).connect();
    return { client, id: await client.clientId(), isOpen: () => client.isOpen };
  },
};

async function open(kind: keyof typeof CLIENTS) {
  const { client, id, isOpen } = await CLIENTS[kind]();
  const holdfast = new Holdfast(client, { prefix: false, commandTimeoutMs: 60_000 }).on('warning', () => {});
  onTestFinished(() => holdfast.close());
  async function giveUp(): Promise<void> {
    await server.command('CLIENT', 'KILL', 'ID', id);
    await eventually(() => !isOpen());
  }
  return { holdfast, giveUp };
}

function batch(holdfast: Holdfast) {
  const semaphore = holdfast.semaphore('batch', { limit: 2 });
  return runBatch(semaphore, Array(1_000).keys(), mustNotRun, new AbortController().signal);
}

/** The cache has its own client, which still works. */
async function staleRates(holdfast: Holdfast): Promise<string> {
  const cache = new Redis(server.url);
  onTestFinished(() => cache.disconnect());
  await cache.set('rates:last', 'stale');
  return await exchangeRates(holdfast, cache, mustNotRun);
}

describe.for(['ioredis', 'node-redis'] as const)('once %s has given up', (kind) => {
  async function givenUp(): Promise<Holdfast> {
    const { holdfast, giveUp } = await open(kind);
    await giveUp();
    return holdfast;
  }

  it("a timer's job fails", async () => {
    expect(await importUnlessRunning(await givenUp(), mustNotRun)).toBe('failed');
    expect(logged).toMatchObject([CLOSED_CLIENT]);
  });

  it('a sync logs why it did not run', async () => {
    await syncOnRequest(await givenUp(), mustNotRun)();
    expect(logged).toMatchObject([CLOSED_CLIENT]);
  });

  it('a cache logs why it stays stale', async () => {
    expect(await staleRates(await givenUp())).toBe('stale');
    await eventually(() => logged.length > 0);
    expect(logged).toMatchObject([CLOSED_CLIENT]);
  });

  it('work that fails open runs, with a warning', async () => {
    expect(await withLockIfPossible(await givenUp(), 'thumbnail', async () => 'image')).toBe('image');
    expect(logged).toEqual([expect.stringContaining('client is closed')]);
  });

  it('a batch stops, and reports the failure', async () => {
    expect(await batch(await givenUp())).toEqual({ done: 0, failed: logged.length, stopped: true });
    expect(logged[0]).toMatchObject(CLOSED_CLIENT);
    expect(logged.length).toBeLessThanOrEqual(20);
  });

  it('an election rejects', async () => {
    await expect(leadOutbox(await givenUp(), mustNotRun)).rejects.toMatchObject(CLOSED_CLIENT);
  });

  it('a worker stops its shards, and rejects', async () => {
    const { holdfast, giveUp } = await open(kind);
    const signals = new Set<AbortSignal>();
    const work = async (_: unknown, signal: AbortSignal) => void signals.add(signal);
    const outcome = workOnShards(holdfast, work, new AbortController().signal).catch((error) => error);
    await eventually(() => signals.size === 12);
    await giveUp();
    expect(await outcome).toMatchObject(CLOSED_CLIENT);
    expect([...signals].filter(({ aborted }) => !aborted)).toEqual([]);
  });
});

it('nothing runs or is logged if the client closes after the instance', async () => {
  const { holdfast, giveUp } = await open('ioredis');
  await holdfast.close();
  await giveUp();
  expect(await staleRates(holdfast)).toBe('stale');
  expect(await importUnlessRunning(holdfast, mustNotRun)).toBe('skipped');
  await syncOnRequest(holdfast, mustNotRun)();
  await leadOutbox(holdfast, mustNotRun);
  await workOnShards(holdfast, mustNotRun, new AbortController().signal);
  expect(await batch(holdfast)).toEqual({ done: 0, failed: 0, stopped: true });
  await expect(withLockIfPossible(holdfast, 'thumbnail', mustNotRun)).rejects.toHaveProperty(
    'reason',
    'shutdown',
  );
  expect(logged).toEqual([]);
});

it("the shutdown guide's loop ends with the error of a client that has given up", async () => {
  const guide = readFileSync(new URL('../../../docs/guides/shutdown.md', import.meta.url), 'utf8');
  const program = `
    import { Holdfast } from 'holdfast';
    import { Redis } from 'ioredis';
    const redis = new Redis('${server.url}', { retryStrategy: () => null });
    const holdfast = new Holdfast(redis, { prefix: false });
    await redis.client('KILL', 'ID', await redis.client('ID'), 'SKIPME', 'no');
    ${/### Loops and timers.*?```ts\n(.*?)```/s.exec(guide)?.[1]}`;
  // A loop that spins ignores SIGTERM.
  const run = promisify(execFile)(process.execPath, ['--input-type=module', '-e', program]);
  onTestFinished(() => void run.child.kill('SIGKILL'));
  await expect(run).rejects.toMatchObject({ code: 1, stderr: expect.stringContaining("reason: 'client'") });
});
