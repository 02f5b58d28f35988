/** `singleFlight` and `lead`. */
import { type Case, roundsOf, type Size } from '../case.ts';
import {
  freeMutex,
  LONG_MS,
  newName,
  sameName,
  times,
  under,
  withHoldfast,
  withRedisSemaphore,
} from '../sides.ts';

const BYTES_PER_PRODUCT = 50;
const FEW_CALLS: Size = { calls: 4, warmUpRounds: 3, rounds: 8 };

const productsOf = (bytes: number): object[] =>
  times(bytes / BYTES_PER_PRODUCT, (id) => ({ id, name: 'a product of the shop', n: 1 }));

function flight(what: string, nameOf: () => string, bytes: number): Case {
  return {
    name: `singleFlight, ${what}`,
    peer: 'GET, and a Mutex on a miss',
    ours: withHoldfast((holdfast) => {
      const products = productsOf(bytes);
      return () => holdfast.singleFlight(nameOf(), async () => products, { keepMs: LONG_MS });
    }),
    theirs: withRedisSemaphore(({ Mutex }, redis) => {
      const products = productsOf(bytes);
      const read = async (key: string): Promise<unknown> => JSON.parse((await redis.get(key)) ?? 'null');
      const fill = async (key: string): Promise<unknown> =>
        (await read(key)) ?? (await redis.set(key, JSON.stringify(products), 'PX', LONG_MS));
      return async () => {
        const key = nameOf();
        return (await read(key)) ?? (await under(new Mutex(redis, key), () => fill(key)));
      };
    }),
  };
}

const hit = (what: string, bytes: number, nameOf = sameName): Case => ({
  ...flight(`hit, ${what}`, nameOf, bytes),
  keepsData: true,
});

let serial = 0;
const oneOfFifty = (): string => `${sameName()}:${serial++ % 50}`;

export const COORDINATION: readonly Case[] = [
  hit('100 B', 100),
  { ...hit('100 B, 50 callers and names', 100, oneOfFifty), callers: 50 },
  { ...hit('20 kB', 20_000), size: roundsOf(75) },
  { ...hit('1 MB', 1e6), size: FEW_CALLS },
  flight('miss, 100 B', newName, 100),
  { ...flight('miss, 1 MB', newName, 1e6), size: FEW_CALLS },
  {
    name: 'lead(), one term',
    peer: 'a Mutex',
    ours: withHoldfast((holdfast) => () => {
      const stop = new AbortController();
      return holdfast.lead(newName(), async () => stop.abort(), { signal: stop.signal });
    }),
    theirs: freeMutex(),
  },
];
