import { ClosedError, type Holdfast } from 'holdfast';
import { isUnavailable } from 'holdfast/http';

const WAIT_MS = 2_000;
const MAX_HOLD_MS = 30_000;

/** Renders two pages at a time across all processes, and turns away what cannot start soon. */
export async function renderOrShed(
  holdfast: Holdfast,
  render: (signal: AbortSignal) => Promise<string>,
) {
  const renderer = holdfast.semaphore('renderer', {
    limit: 2,
    maxWaiters: 4,
    maxHoldMs: MAX_HOLD_MS,
  });
  try {
    const body = await renderer.use(({ signal }) => render(signal), {
      waitMs: WAIT_MS,
      keepResult: true,
    });
    return { status: 200, body };
  } catch (error) {
    // A deployment rejects the waiting calls, which is not worth a log entry.
    if (error instanceof ClosedError || isUnavailable(error))
      return { status: 503, body: error.code };
    throw error;
  }
}
