import type { Holdfast } from 'holdfast';
import type { Redis } from 'ioredis';

const TIMEOUT_MS = 60_000; // well above your provider's slowest reply
const TTL_MS = 30_000; // a replica that loses Redis keeps the lock for 20 to 30 s
const MAX_HOLD_MS = TIMEOUT_MS + 10_000; // the lock has to outlast the request

/**
 * `refresh` loads the refresh token, makes your OAuth request, stores the new refresh token, and resolves
 * with the access token.
 */
export async function accessToken(
  holdfast: Holdfast,
  redis: Redis,
  refresh: (signal: AbortSignal) => Promise<string>,
): Promise<string> {
  for (;;) {
    const cached = await redis.get('crm:token');
    if (cached !== null) return cached;
    await holdfast.singleFlight(
      'crm:refresh',
      async ({ signal }) => {
        if (await redis.exists('crm:token')) return;
        signal.throwIfAborted();
        // The request spends the refresh token, so a lost lease must not abort it.
        const token = await refresh(AbortSignal.timeout(TIMEOUT_MS));
        await redis.set('crm:token', token, 'EX', 3_000);
      },
      { ttlMs: TTL_MS, maxHoldMs: MAX_HOLD_MS, waitMs: MAX_HOLD_MS },
    );
  }
}
