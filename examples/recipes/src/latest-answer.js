import { randomUUID } from 'node:crypto';

const POLL_MS = 200;
const WAIT_MS = 30_000; // above ttlMs, so that it outlasts a crashed replica's lease
const MAX_HOLD_MS = 10 * 60_000; // well above your longest answer

/**
 * Stops the chat's running answer on any replica, waits until it has stopped, and then runs `answer`.
 * @param {import('holdfast').Holdfast} holdfast
 * @param {import('ioredis').Redis} redis
 * @param {string} chat
 * @param {(signal: AbortSignal, fencingToken: number) => Promise<void>} answer settles after its last write
 */
export async function answerLatest(holdfast, redis, chat, answer) {
  const [key, id, replaced] = [`latest:${chat}`, randomUUID(), new AbortController()];
  async function check() {
    const latest = await redis.get(key);
    if (latest !== null && latest !== id) replaced.abort();
  }
  /** @param {import('holdfast').Lease} lease */
  async function run(lease) {
    await check();
    const signal = AbortSignal.any([lease.signal, replaced.signal]);
    signal.throwIfAborted();
    await answer(signal, lease.fencingToken);
  }

  await redis.set(key, id, 'PX', WAIT_MS + MAX_HOLD_MS);
  const timer = setInterval(() => check().catch(() => {}), POLL_MS); // an outage ends the lease instead
  try {
    const lock = holdfast.lock(`answer:${chat}`, { waitMs: WAIT_MS, maxHoldMs: MAX_HOLD_MS });
    await lock.use(run, { signal: replaced.signal });
  } catch (error) {
    if (!replaced.signal.aborted) throw error;
  } finally {
    clearInterval(timer);
  }
  return replaced.signal.aborted ? 'replaced' : 'answered';
}
