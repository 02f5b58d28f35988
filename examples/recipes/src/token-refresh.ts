import type { Holdfast } from 'holdfast';
import type { Redis } from 'ioredis';

const CACHE_MS = 50 * 60_000; // below the access token's lifetime
const TIMEOUT_MS = 60_000; // well above your provider's slowest reply
const TTL_MS = 30_000; // without Redis, the lock lasts another 20 to 30 s
const MAX_HOLD_MS = TIMEOUT_MS + 10_000; // has to outlast the request

const DELETE_IF_SAME = `if redis.call('GET', KEYS[1]) == ARGV[1] then
  redis.call('DEL', KEYS[1]) end`;

/** Sends a request, and after a 401 repeats it once with a new token. */
export async function sendWithToken(
  holdfast: Holdfast,
  redis: Redis,
  refresh: (signal: AbortSignal) => Promise<string>,
  send: (token: string) => Promise<Response>,
): Promise<Response> {
  const token = await accessToken(holdfast, redis, refresh);
  const response = await send(token);
  if (response.status !== 401) return response;
  await response.body?.cancel();
  await redis.eval(DELETE_IF_SAME, 1, 'crm:token', token);
  return send(await accessToken(holdfast, redis, refresh));
}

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
        // This spends the refresh token, so a lost lease must not abort it.
        const token = await refresh(AbortSignal.timeout(TIMEOUT_MS));
        await redis.set('crm:token', token, 'PX', CACHE_MS);
      },
      { ttlMs: TTL_MS, maxHoldMs: MAX_HOLD_MS, waitMs: MAX_HOLD_MS + TTL_MS },
    );
  }
}
