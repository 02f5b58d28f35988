import { type LanguageModel, streamText } from 'ai';
import type { Semaphore } from 'holdfast';
import { useForStream } from 'holdfast/http';

export async function chat(
  request: Request,
  model: LanguageModel,
  limit: Semaphore,
) {
  const prompt = await request.text();
  return useForStream(
    limit,
    ({ signal }) =>
      streamText({ model, prompt, abortSignal: signal }).toTextStreamResponse(),
    { signal: request.signal },
  );
}
