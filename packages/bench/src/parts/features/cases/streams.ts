/** `useForStream`: a lock that is held until a stream has been read. */
import { type Case, roundsOf } from '../case.ts';
import { type Hold, newName, withHoldfast, withRedisSemaphore } from '../sides.ts';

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

/** The least that returns a stream, and releases at its end. It would not notice a lost lock. */
async function streamUnder(hold: Hold, chunks: number): Promise<ReadableStream<Uint8Array>> {
  await hold.acquire();
  const reader = streamOf(chunks).getReader();
  const pull = async (controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
    const { done, value } = await reader.read();
    if (!done) return controller.enqueue(value);
    await hold.release();
    controller.close();
  };
  return new ReadableStream({ pull }, { highWaterMark: 0 });
}

const streamed = (chunks: number, calls: number): Case => ({
  name: `useForStream(), ${chunks.toLocaleString('en-US')} chunks`,
  peer: 'a stream that releases a Mutex',
  size: roundsOf(calls),
  ours: withHoldfast(async (holdfast) => {
    const { useForStream } = await import('holdfast/http');
    return async () => readToEnd(await useForStream(holdfast.lock(newName()), () => streamOf(chunks)));
  }),
  theirs: withRedisSemaphore(
    ({ Mutex }, redis) =>
      async () =>
        readToEnd(await streamUnder(new Mutex(redis, newName()), chunks)),
  ),
});

async function* generate(): AsyncGenerator<Uint8Array> {
  for (let left = 1_000; left > 0; left--) yield CHUNK;
}

async function* generateUnder(hold: Hold): AsyncGenerator<Uint8Array> {
  await hold.acquire();
  try {
    yield* generate();
  } finally {
    await hold.release();
  }
}

async function iterate(chunks: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const _ of chunks);
}

const GENERATED: Case = {
  name: 'useForStream(), a generator of 1,000 chunks',
  peer: 'yield* under a Mutex',
  size: roundsOf(5),
  ours: withHoldfast(async (holdfast) => {
    const { useForStream } = await import('holdfast/http');
    return async () => iterate(await useForStream(holdfast.lock(newName()), generate));
  }),
  theirs: withRedisSemaphore(
    ({ Mutex }, redis) =>
      () =>
        iterate(generateUnder(new Mutex(redis, newName()))),
  ),
};

export const STREAMS: readonly Case[] = [streamed(2, 150), streamed(1_000, 5), GENERATED];
