/** `useForStream`: a lock that is held until a stream has been read. */
import { type Case, roundsOf } from '../case.ts';
import { newName, under, withHoldfast, withRedisSemaphore } from '../sides.ts';

const CHUNK = new Uint8Array(100);

function streamOf(chunks: number): ReadableStream<Uint8Array> {
  let left = chunks;
  return new ReadableStream({
    pull: (controller) => (left-- > 0 ? controller.enqueue(CHUNK) : controller.close()),
  });
}

async function readToEnd(stream: ReadableStream<Uint8Array>): Promise<void> {
  const reader = stream.getReader();
  while (!(await reader.read()).done);
}

const streamed = (chunks: number, calls: number): Case => ({
  name: `useForStream(), ${chunks.toLocaleString('en-US')} chunks`,
  peer: 'the stream under a Mutex',
  size: roundsOf(calls),
  ours: withHoldfast(async (holdfast) => {
    const { useForStream } = await import('holdfast/http');
    return async () => readToEnd(await useForStream(holdfast.lock(newName()), () => streamOf(chunks)));
  }),
  theirs: withRedisSemaphore(
    ({ Mutex }, redis) =>
      () =>
        under(new Mutex(redis, newName()), () => readToEnd(streamOf(chunks))),
  ),
});

export const STREAMS: readonly Case[] = [streamed(2, 150), streamed(1_000, 5)];
