import { pipeline } from 'node:stream/promises';
import type { Holdfast } from 'holdfast';
import { locked } from 'holdfast/express';

const AT_ONCE = 50;
const PER_WINDOW = 20;
const WINDOW_MS = 1_100; // the API's window, plus a margin for aborted requests

export function streamingRoute(
  holdfast: Holdfast,
  send: (signal: AbortSignal) => Promise<Response>,
) {
  const running = holdfast.semaphore('model:running', {
    limit: AT_ONCE,
    maxHoldMs: 300_000, // this also ends the wait for `starts`
  });
  const starts = holdfast.semaphore('model:starts', {
    limit: PER_WINDOW,
    minHoldMs: WINDOW_MS,
    minHoldFrom: 'release',
  });
  return locked(
    () => running,
    async (_req, res, { signal }) => {
      // The stream is in an object, since it is meant to outlast this permit.
      const { response } = await starts.use(
        async () => ({ response: await send(signal) }),
        { signal, waitMs: Infinity, keepResult: true },
      );
      await pipeline(response.body ?? [], res.status(response.status));
    },
    { abortOnDisconnect: true },
  );
}
