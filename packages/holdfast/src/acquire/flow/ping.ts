import { backgroundTimeout } from '../../util/background.ts';
import { afterPendingIo } from '../../util/deadline.ts';
import { withResolvers } from '../../util/resolvers.ts';
import { SilenceTimer } from '../../util/silence-timer.ts';

/** Every held caller waits for the ping, so one that may have been lost is soon sent again. */
const REPEAT = { unansweredMs: 1_000, unsentMs: 100, timedOutMs: 250 };

/**
 * Pings until there is a reply, and resolves with its time, or with `undefined` after `timeoutMs`. It does not
 * keep the process alive.
 * @param send resolves with `false` if the client cannot reach the server
 */
export function pingUntilReply(
  send: (isRepeat: boolean) => Promise<boolean>,
  timeoutMs: number,
): Promise<number | undefined> {
  const { promise, resolve } = withResolvers<number | undefined>();
  let isOver = false;
  let repeat: NodeJS.Timeout | undefined;
  const end = (repliedAt?: number) => {
    isOver = true;
    timeout.clear();
    clearTimeout(repeat);
    resolve(repliedAt);
  };
  const repeatAfter = (ms: number) => {
    clearTimeout(repeat);
    if (!isOver) repeat = backgroundTimeout(() => afterPendingIo(() => attempt(true)), ms).unref();
  };
  const attempt = async (isRepeat: boolean) => {
    if (isOver) return;
    repeatAfter(REPEAT.unansweredMs);
    const sentAt = performance.now();
    if (await send(isRepeat)) end(performance.now());
    // A client without a connection rejects at once. GLIDE times out after 250 ms, but has sent the ping.
    else repeatAfter(performance.now() - sentAt < REPEAT.unsentMs ? REPEAT.unsentMs : REPEAT.timedOutMs);
  };
  const timeout = new SilenceTimer({ timeUp: () => afterPendingIo(end) }, timeoutMs, false);
  void attempt(false);
  return promise;
}
