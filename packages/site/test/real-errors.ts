/** Makes the library and Node throw their errors, for the search to find. */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { Holdfast } from '../../holdfast/src/index.ts';
import { closedPort, startServer, temporaryFolder } from '../../testkit/src/index.ts';

export type CodedError = Error & { code: string };

export async function realErrors(): Promise<CodedError[]> {
  const server = await startServer();
  const redis = new Redis(server.url);
  const away = new Redis(await closedPort(), '127.0.0.1').on('error', () => {});
  const holdfast = new Holdfast(redis, { prefix: 'lock' });
  const unreachable = new Holdfast(away, { prefix: 'lock' });
  const closed = Holdfast.inMemory();
  const cart = holdfast.lock('cart:7');
  const exports = holdfast.semaphore('exports', { limit: 2 });
  const calls: (() => unknown)[] = [
    () => new Holdfast(redis, {} as never),
    () => new Holdfast({} as never, { prefix: 'lock' }),
    () => new Holdfast([redis, redis, redis], { prefix: 'lock' }),
    () => holdfast.lock(''),
    () => holdfast.lock(42 as never),
    () => holdfast.lock('a', { ttl: 5 } as never),
    () => holdfast.lock('a', { retryCount: 5 } as never),
    () => holdfast.lock('a', { ttlMs: -1 }),
    () => holdfast.lock('a', { waitMs: '5s' as never }),
    () => holdfast.semaphore('a', { limit: 0 }),
    () => holdfast.lock('a').use(undefined as never),
    () => holdfast.lock('a').use(async function* () {} as never),
    () => exports.acquire({ permits: 3 }),
    () => cart.acquire({ waitMs: 300 }),
    () => cart.acquire({ maxWaiters: 0 }),
    () => exports.acquire({ waitMs: 300 }),
    () => holdfast.lock('user:1').use(() => holdfast.lock('user:1').acquire()),
    () => holdfast.lock('report', { maxHoldMs: 500 }).use(() => sleep(600)),
    () => holdfast.lock('import').use(() => holdfast.lock('import').forceRelease()),
    () => holdfast.lock('exports').acquire(),
    () => holdfast.lock('stock').use((lease) => lease.guard([['INCR', 'list']])),
    () => holdfast.singleFlight('page', async () => 'x'.repeat(2 ** 21)),
    async () => {
      const detached = await (await holdfast.lock('job').acquire()).detach();
      await (await holdfast.adopt(detached)).release();
      await holdfast.adopt(detached);
    },
    () => unreachable.lock('order:1').acquire({ waitMs: 300 }),
    () => closed.lock('order:1').acquire(),
  ];
  try {
    await closed.close();
    await redis.rpush('list', 'a');
    await using _cart = await cart.acquire();
    await using _exports = await exports.acquire({ permits: 2 });
    return await Array.fromAsync(calls, errorOf);
  } finally {
    await Promise.all([holdfast.close(), unreachable.close()]);
    redis.disconnect();
    away.disconnect();
    await server.stop();
  }
}

/** What Node prints after a newcomer's first mistakes, and the part of it that a person would type. */
export function firstErrors(): { phrase: string; output: string }[] {
  const imports = "import { Holdfast } from 'holdfast';";
  return [
    { phrase: 'holdfast is not defined', type: 'module', code: "await holdfast.lock('a').use(() => {});" },
    { phrase: 'Cannot use import statement outside a module', type: 'commonjs', code: imports },
    { phrase: 'ERR_MODULE_NOT_FOUND', type: 'module', code: imports },
    { phrase: 'ERR_MODULE_NOT_FOUND', type: 'module', code: "import './connect.ts';" },
  ].map(({ phrase, type, code }) => {
    const cwd = temporaryFolder();
    writeFileSync(join(cwd, 'package.json'), JSON.stringify({ type }));
    writeFileSync(join(cwd, 'main.ts'), code);
    return { phrase, output: spawnSync(process.execPath, ['main.ts'], { cwd, encoding: 'utf8' }).stderr };
  });
}

async function errorOf(call: () => unknown): Promise<CodedError> {
  try {
    await call();
  } catch (error) {
    return error as CodedError;
  }
  throw new Error(`did not throw: ${call}`);
}
