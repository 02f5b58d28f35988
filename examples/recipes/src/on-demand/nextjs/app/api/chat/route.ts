// app/api/chat/route.ts
import { useForStream } from 'holdfast/http';
import { holdfast } from '../../../lib/holdfast';
import { askModel } from '../../../lib/work';

const model = holdfast.semaphore('model', { limit: 3, maxHoldMs: 300_000 });

export async function POST(request: Request) {
  const question = await request.json();
  return useForStream(model, ({ signal }) => askModel(question, signal), {
    signal: request.signal,
  });
}
