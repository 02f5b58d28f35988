import type { Redis } from 'ioredis';
import { PREFIX } from './sides.ts';

/** The baseline for a list of locks: finds the keys with the prefix, and reads the value and TTL of each. */
export async function scanLocks(redis: Redis): Promise<void> {
  for await (const keys of redis.scanStream({ match: `${PREFIX}:*`, count: 1_000 })) {
    const reads = (keys as string[]).flatMap((key) => [
      ['get', key],
      ['pttl', key],
    ]);
    await redis.pipeline(reads).exec();
  }
}
