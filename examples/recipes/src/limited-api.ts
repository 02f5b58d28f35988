import { setTimeout as sleep } from 'node:timers/promises';
import type { Holdfast, Lease } from 'holdfast';
import type { Redis } from 'ioredis';

const AT_ONCE = 5;
const PER_WINDOW = 10;
const WINDOW_MS = 1_100; // the API's window, plus a margin for network delays
const TIMEOUT_MS = 20_000; // well above your slowest call
const MAX_TRIES = 5;

const EXTEND_PAUSE = `if redis.call('PTTL', KEYS[1]) < tonumber(ARGV[1]) then
  redis.call('SET', KEYS[1], 1, 'PX', ARGV[1]) end`;

/** Repeats the request after a 429, and resolves with the last reply. */
export async function callApi(
  holdfast: Holdfast,
  redis: Redis,
  account: string,
  send: (timeout: AbortSignal) => Promise<Response>,
  signal?: AbortSignal, // cancels the waits, but no request that has been sent
) {
  const running = holdfast.semaphore(`api:${account}:running`, {
    limit: AT_ONCE,
    cooldownMs: TIMEOUT_MS, // a request runs on if its permit expires
  });
  const starts = holdfast.semaphore(`api:${account}:starts`, {
    limit: PER_WINDOW,
    minHoldMs: WINDOW_MS,
    minHoldFrom: 'release',
  });
  const pause = `api:${account}:pause`;
  const options = { waitMs: Infinity, keepResult: true, signal };

  async function exchange() {
    const response = await send(AbortSignal.timeout(TIMEOUT_MS));
    const { status, headers } = response;
    if (status === 429)
      await redis.eval(EXTEND_PAUSE, 1, pause, retryAfterMs(headers));
    return { status, headers, body: await response.text() };
  }

  /** Sends nothing if a pause began, or a permit was lost, while it waited. */
  async function attempt(permit: Lease) {
    const started = await starts.use(async (start) => {
      if ((await redis.exists(pause)) || !permit.isHeld || !start.isHeld)
        return undefined;
      const reply = exchange();
      reply.catch(() => {}); // it is awaited below
      return { reply }; // in an object, or `use` would wait for it
    }, options);
    return await started?.reply;
  }

  let tries = 0;
  while (true) {
    const pauseMs = await redis.pttl(pause);
    if (pauseMs > 0) await sleep(pauseMs, undefined, { signal });
    const reply = await running.use(attempt, options);
    if (reply && (reply.status !== 429 || ++tries === MAX_TRIES)) return reply;
  }
}

/** The header has seconds or a date. Pauses last from a second to an hour. */
function retryAfterMs(headers: Headers): number {
  const value = headers.get('Retry-After') ?? '';
  const ms = Number.isNaN(Number(value))
    ? Date.parse(value) - Date.now()
    : Number(value) * 1_000;
  return ms > 1_000 ? Math.min(Math.ceil(ms), 3_600_000) : 1_000;
}
