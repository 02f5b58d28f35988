// app/api/render/route.ts
import { isUnavailable } from 'holdfast/http';
import { holdfast } from '../../../lib/holdfast';
import { render } from '../../../lib/work';

const WAIT_MS = 2_000;
const MAX_HOLD_MS = 20_000;

const renderer = holdfast.semaphore('renderer', {
  limit: 2,
  maxWaiters: 4,
  waitMs: WAIT_MS,
  maxHoldMs: MAX_HOLD_MS,
});

export async function POST(request: Request) {
  try {
    const input = await request.json(); // first: a slow upload needs no permit
    const result = await renderer.use(({ signal }) => render(input, signal), {
      signal: request.signal,
    });
    return Response.json(result);
  } catch (error) {
    if (isUnavailable(error)) console.warn(error.message);
    else if (!request.signal.aborted) throw error;
    return new Response(null, { status: 503, headers: { 'Retry-After': '1' } });
  }
}
