/** A `Response` that is dropped or read late, and leases that end without a timer having fired. */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { Holdfast, LeaseLostError } from '../../../src/index.ts';
import { useForStream } from '../../../src/integrations/http/index.ts';

let holdfast: Holdfast;

beforeEach(() => {
  vi.useFakeTimers();
  holdfast = Holdfast.inMemory({ ttlMs: 10_000 });
});
afterEach(async () => {
  await holdfast.close();
  vi.restoreAllMocks();
  vi.useRealTimers();
});

const hold = <T>(make: () => T, options = {}) => useForStream(holdfast.lock('route'), make, options);
const responseOf = (chunks: AsyncIterable<Uint8Array>) => new Response(ReadableStream.from(chunks));
const readerOf = ({ body }: Response) => (body as ReadableStream).getReader();
const never = () => new Promise<never>(() => {});

async function isFreeAfter(ms: number): Promise<boolean> {
  await vi.advanceTimersByTimeAsync(ms);
  return (await holdfast.lock('route').tryUse(() => {})).acquired;
}

async function* twoChunks(between: () => unknown): AsyncGenerator<Buffer> {
  yield Buffer.from('a');
  await between();
  yield Buffer.from('b');
}

describe('a Response that nobody reads', () => {
  it.for([1, 5_000_000])('frees the lock if its body of %i bytes is complete', async (size) => {
    const response = await hold(() => new Response('x'.repeat(size)));
    expect(await isFreeAfter(30)).toBe(true);
    expect((await response.text()).length).toBe(size);
  });

  it.for([2_000, 60_000])('runs under the lock, and is complete for a reader after %i ms', async (ms) => {
    const response = await hold(() =>
      responseOf(twoChunks(() => new Promise((go) => setTimeout(go, 3_000)))),
    );
    expect(await isFreeAfter(ms)).toBe(ms > 4_000);
    const text = response.text();
    expect([await isFreeAfter(3_000), await text]).toEqual([true, 'ab']);
  });

  it('gives a late reader the chunks before an error, and then the error', async () => {
    const reader = readerOf(await hold(() => responseOf(twoChunks(() => Promise.reject(new Error('mine'))))));
    expect(await isFreeAfter(2_000)).toBe(true);
    expect(String((await reader.read()).value)).toBe('a');
    await expect(reader.read()).rejects.toThrow('mine');
  });

  it.for([
    { size: 1024 * 1024, count: 4 },
    { size: 0, count: 16_384 },
  ])('buffers $count chunks of $size bytes, and then keeps the lock', async ({ size, count }) => {
    let made = 0;
    async function* endless(): AsyncGenerator<Uint8Array> {
      while (++made) yield new Uint8Array(size);
    }
    const response = await hold(() => responseOf(endless()));
    expect([await isFreeAfter(5_000), made]).toEqual([false, count]);
    await response.body?.cancel();
    expect(await isFreeAfter(0)).toBe(true);
  });

  it("is cancelled by the caller's signal while its source is silent", async () => {
    const caller = new AbortController();
    const response = await hold(() => new Response(new ReadableStream()), { signal: caller.signal });
    expect(await isFreeAfter(5_000)).toBe(false);
    caller.abort(new Error('gone'));
    expect(await isFreeAfter(1_100)).toBe(true);
    await expect(response.text()).rejects.toThrow('gone');
  });
});

it('a web stream closes after its last chunk without another read', async () => {
  const reader = (await hold(() => new Response('x').body as ReadableStream)).getReader();
  await reader.read();
  expect([await isFreeAfter(0), await isFreeAfter(1_100), await reader.closed]).toEqual([
    false,
    true,
    undefined,
  ]);
});

describe('a lease that has expired before its timer fires', () => {
  const freeze = () => vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 11_000);

  it('fails every further read, and runs no more of the source', async () => {
    const between = vi.fn();
    const chunks = await hold(() => twoChunks(between));
    await chunks.next();
    freeze();
    for (const _ of [1, 2]) await expect(chunks.next()).rejects.toThrow(LeaseLostError);
    expect(between).not.toHaveBeenCalled();
  });

  it('withholds the chunk during which it expired', async () => {
    const chunks = await hold(() => twoChunks(freeze));
    await chunks.next();
    await expect(chunks.next()).rejects.toThrow(LeaseLostError);
  });

  it('withholds the chunks that were read ahead', async () => {
    const reader = readerOf(await hold(() => responseOf(twoChunks(never))));
    await vi.advanceTimersByTimeAsync(2_000);
    freeze();
    await expect(reader.read()).rejects.toThrow(LeaseLostError);
  });

  it.for(['before', 'during'])('fails a synchronous generator if that happens %s a step', async (when) => {
    const values = await hold(function* () {
      yield when === 'during' ? freeze() : expect.unreachable();
    });
    if (when === 'before') freeze();
    expect(() => values.next()).toThrow(LeaseLostError);
  });
});
