// app/api/render/route.ts
import {
  AcquireTimeoutError,
  HoldfastError,
  LeaseLostError,
  QueueFullError,
} from 'holdfast';
import { holdfast } from '../../../lib/holdfast';
import { render } from '../../../lib/work';

const renderer = holdfast.semaphore('renderer', {
  limit: 2,
  maxWaiters: 4,
  maxHoldMs: 60_000,
});

export async function POST(request: Request) {
  try {
    const input = await request.json(); // before the wait, so that a slow upload holds no permit
    const result = await renderer.use(({ signal }) => render(input, signal), {
      signal: request.signal,
    });
    return Response.json(result);
  } catch (error) {
    if (error instanceof LeaseLostError) throw error; // the render had started, so do not invite a retry
    if (!(error instanceof HoldfastError || request.signal.aborted))
      throw error;
    const expected =
      error instanceof QueueFullError || error instanceof AcquireTimeoutError;
    if (!expected && !request.signal.aborted) console.error(error);
    return new Response(null, { status: 503, headers: { 'Retry-After': '1' } });
  }
}
