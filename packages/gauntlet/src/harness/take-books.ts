/** Reads the data of the transfers. After a run, it is deleted so that the leak check sees only locks. */
import type { Redis } from 'ioredis';
import { accountsOf, type Books, ENTRIES_KEY, type Entry, OPENING_BALANCE } from '../books.ts';
import type { Topology } from '../topology.ts';
import { connectTo } from '../worker/connect.ts';

export async function takeBooks(
  topology: Topology,
  wallets: readonly string[],
  { keep = false }: { keep?: boolean } = {},
): Promise<Books> {
  const { client, end } = await connectTo(topology, 'ioredis 6');
  const redis = client as Redis;
  try {
    const accounts = wallets.flatMap(accountsOf);
    const texts = await redis.lrange(ENTRIES_KEY, 0, -1);
    const values = await redis.mget(accounts);
    if (!keep) await redis.del(ENTRIES_KEY, ...accounts);
    return {
      entries: texts.map((text) => JSON.parse(text) as Entry),
      balances: Object.fromEntries(accounts.map((key, i) => [key, Number(values[i] ?? OPENING_BALANCE)])),
    };
  } finally {
    await end();
  }
}
