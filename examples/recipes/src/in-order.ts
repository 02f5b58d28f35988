import type { Holdfast } from 'holdfast';

const MAX_HOLD_MS = 60_000; // well above your slowest handler
const lastOf = new Map<string, Promise<unknown>>();

/** Call it as each message arrives, before any `await`. */
export function inOrder<T>(
  holdfast: Holdfast,
  chat: string,
  handle: (signal: AbortSignal) => Promise<T>,
) {
  const lock = holdfast.lock(`chat:${chat}`, {
    waitMs: Infinity,
    maxHoldMs: MAX_HOLD_MS,
  });
  const run = () =>
    lock.use(({ signal }) => handle(signal), { keepResult: true });
  const result: Promise<T> = (lastOf.get(chat) ?? Promise.resolve())
    .then(run, run)
    .finally(() => {
      if (lastOf.get(chat) === result) lastOf.delete(chat);
    });
  lastOf.set(chat, result);
  return result;
}
