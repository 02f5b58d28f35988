import type { Holdfast } from 'holdfast';

const MAX_HOLD_MS = 20_000; // well above your slowest handler

/** Call it as each message arrives, before any `await`. */
export function inOrder<T>(
  holdfast: Holdfast,
  chat: string,
  handle: (signal: AbortSignal) => Promise<T>,
) {
  const lock = holdfast.lock(`chat:${chat}`, { maxHoldMs: MAX_HOLD_MS });
  const options = { waitMs: Infinity, keepResult: true, within: [] };
  return lock.use(({ signal }) => handle(signal), options);
}
