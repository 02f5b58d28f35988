/** Which requests a long extension sends between two shorter ones. */
import { expect, test } from 'vitest';
import { RenewalOrder } from '../../../src/integrations/drop-in/renewal-order.ts';

/** The lengths of the requests of overlapping calls. The request with the length `refused` fails. */
async function requestsOf(lengths: readonly number[], refused?: number): Promise<number[]> {
  const order = new RenewalOrder();
  const requests: number[] = [];
  const send = async ({ ttlMs }: { ttlMs: number }) => {
    requests.push(ttlMs);
    if (ttlMs === refused) throw new Error('refused');
  };
  await Promise.allSettled(lengths.map((ms) => order.run(ms, {}, send)));
  return requests;
}

test('is not repeated after a later, shortest one, by which the lock may have expired already', async () => {
  expect(await requestsOf([5_000, 60_000, 50])).toEqual([5_000, 60_000, 50]);
});

test('is repeated with the length of a later one that has to be repeated too', async () => {
  expect(await requestsOf([50, 60_000, 5_000])).toEqual([50, 60_000, 5_000, 5_000, 5_000]);
});

test('is repeated with its own length if the later one has failed', async () => {
  expect(await requestsOf([5_000, 60_000, 700], 700)).toEqual([5_000, 60_000, 700, 60_000]);
});
