/** The option `abortOnDisconnect`: the abort comes while the handler is still running. */
import { ignoreAbortErrors, isAbortError } from '../streams/quiet-abort.ts';
import { isUnfinished, type NodeResponse, onResponseEnd } from '../streams/response-end.ts';
import type { Upstream } from '../streams/upstream.ts';

/** How `pipeline` reports a response that closes while it runs, or has closed before. */
const CLOSED_RESPONSE = ['ERR_STREAM_PREMATURE_CLOSE', 'ERR_STREAM_UNABLE_TO_PIPE'];

/**
 * Awaits `handler`, and calls `abort` if the response closes unfinished meanwhile. Rejects with the handler's
 * error, unless that only reports the disconnect.
 */
export async function runAbortable(
  handler: () => unknown,
  response: NodeResponse,
  upstream: Upstream,
  abort: () => void,
): Promise<void> {
  let hasDisconnected = false;
  /** The error with which the program itself has closed the response, as `pipeline` does if its source fails. */
  let ownFailure: unknown;
  const stopWatching = onResponseEnd(response, () => {
    if (hasDisconnected || !isUnfinished(response) || upstream.lossSignal.aborted) return;
    hasDisconnected = true;
    ownFailure = Object(response).errored ?? Object(response).stream?.errored;
    abort();
    // The handler may pass the aborted signal to new work, which reads it and fails in that turn.
    upstream.onSignalRead = ignoreAbortErrors;
  });
  try {
    await handler();
  } catch (error) {
    if (!hasDisconnected || !reportsDisconnect(error) || error === ownFailure) throw error;
  } finally {
    stopWatching();
    upstream.onSignalRead = undefined;
  }
}

function reportsDisconnect(error: unknown): boolean {
  // For a web stream or an iterable, `pipeline` combines the errors of the source and the response.
  if (error instanceof AggregateError && error.errors.length > 0)
    return error.errors.every(reportsDisconnect);
  return isAbortError(error) || CLOSED_RESPONSE.includes(Object(error).code);
}
