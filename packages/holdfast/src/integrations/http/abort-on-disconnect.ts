/**
 * Implements the option `abortOnDisconnect` of the `locked` wrappers. By default, a client's disconnect
 * aborts the lease's signal only after the handler has settled. With the option it does so at once, so the
 * handler may reject merely because of the disconnect. Such errors are recognised and dropped here.
 */
import { abortQuietly, ignoreAbortErrors, isAbortError } from '../streams/quiet-abort.ts';
import { isDisconnected, isUnfinished, type NodeResponse, onResponseEnd } from '../streams/response-end.ts';
import type { Upstream } from '../streams/upstream.ts';

/** How `pipeline` reports a response that closes while it runs, or has closed before. */
const CLOSED_RESPONSE = ['ERR_STREAM_PREMATURE_CLOSE', 'ERR_STREAM_UNABLE_TO_PIPE'];

/**
 * Awaits `handler`, and aborts the lease's signal if the response closes unfinished meanwhile. Rejects with
 * the handler's error, unless that only reports the client's disconnect. Resolves with whether the disconnect
 * has stopped the handler, by such an error or through the signal.
 * @param upstream controls the signal that the handler sees.
 */
export async function runAbortable(
  handler: () => unknown,
  response: NodeResponse,
  upstream: Upstream,
): Promise<boolean> {
  const isClosedByProgram = watchDestroy(response);
  let hasClientLeft = false;
  // Only a check after the abort counts, since an earlier one has let the handler carry on.
  let hasSeenAbort = false;
  // With Koa 4 and a `pipeline`, one more listener for `close` would make Node warn of a leak.
  const maxListeners = response.getMaxListeners?.();
  if (maxListeners > 0) response.setMaxListeners(maxListeners + 1);
  const stopWatching = onResponseEnd(response, () => {
    if (!isUnfinished(response) || upstream.loss.lost) return;
    hasClientLeft = !isClosedByProgram();
    abortQuietly(upstream);
    // `abortQuietly` ignores unhandled abort errors only for this turn of the event loop. The handler may
    // later pass the aborted signal to new work, which checks it and fails at once. So each check of the
    // signal has such errors ignored again.
    const onSignalRead = () => {
      hasSeenAbort = true;
      ignoreAbortErrors();
    };
    upstream.onSignalRead = onSignalRead;
  });
  try {
    await handler();
    return hasClientLeft && (hasSeenAbort || upstream.wasHeard);
  } catch (error) {
    if (!hasClientLeft || !reportsDisconnect(error)) throw error;
    return true;
  } finally {
    stopWatching();
    upstream.onSignalRead = undefined;
  }
}

/**
 * Returns a function that tells whether the program has closed the response itself, as `pipeline` does if its
 * source fails. That failure has to be reported, but its events and errors look like those of a disconnect.
 */
function watchDestroy(response: NodeResponse): () => boolean {
  const { destroy } = response;
  // Set if `destroy` is called while the client is still connected.
  let wasFirst = false;
  Reflect.set(response, 'destroy', (...args: unknown[]): unknown => {
    wasFirst ||= !isDisconnected(response);
    return Reflect.apply(destroy, response, args);
  });
  return () => wasFirst;
}

function reportsDisconnect(error: unknown): boolean {
  // For a web stream or an iterable, `pipeline` combines the errors of the source and the response.
  if (error instanceof AggregateError && error.errors.length > 0)
    return error.errors.every(reportsDisconnect);
  const { code, message } = Object(error);
  const isAbortedHttpBody = code === 'ECONNRESET' && message === 'aborted';
  return isAbortError(error) || CLOSED_RESPONSE.includes(code) || isAbortedHttpBody;
}
