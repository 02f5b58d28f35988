import { Holdfast, type HoldfastOptions } from 'holdfast';
import { Redis } from 'ioredis';
import { onTestFinished } from 'vitest';

/** An instance whose leases and waits outlast any test. It is closed when the test ends. */
export function instanceOn(url: string, options: Partial<HoldfastOptions> = {}, keyPrefix = ''): Holdfast {
  const redis = new Redis(url, { keyPrefix });
  const patient = { ttlMs: 600_000, waitMs: 600_000, commandTimeoutMs: 60_000 };
  const holdfast = new Holdfast(redis, { prefix: false, ...patient, ...options });
  onTestFinished(async () => {
    await holdfast.close();
    redis.disconnect();
  });
  return holdfast;
}
