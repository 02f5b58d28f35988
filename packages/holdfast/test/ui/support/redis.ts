import { Redis } from 'ioredis';
import { type RedisProcess, startServer } from '../../../../testkit/src/index.ts';
import { Holdfast } from '../../../src/index.ts';

interface Setup extends AsyncDisposable {
  readonly server: RedisProcess;
  readonly redis: Redis;
  readonly holdfast: Holdfast;
}

/** A private server, and an instance whose leases and waits outlast any test. */
export async function startRedis(prefix?: string, keyPrefix = ''): Promise<Setup> {
  const server = await startServer();
  const redis = new Redis(server.url, { keyPrefix });
  const holdfast = new Holdfast(redis, { prefix: prefix ?? false, ttlMs: 600_000, waitMs: 600_000 });
  const dispose = async () => {
    await holdfast.close();
    redis.disconnect();
    await server.shutdown();
  };
  return { server, redis, holdfast, [Symbol.asyncDispose]: dispose };
}
