/**
 * The operations that every locking strategy has to protect: reads in one round trip, and a transaction in
 * another. The strategies differ only in how they keep the two together.
 *
 * A lock on the single item is enough, although a purchase changes the market, two accounts and an inventory.
 * In the market and the inventories, it changes only the members of this item, which nobody else changes
 * without this item's lock. The seller's funds only grow, and the order of HINCRBY does not matter. The
 * buyer's funds are checked before they are spent, and only the buyer itself spends them, one purchase
 * after the other. So they cannot shrink between the check and HINCRBY. An account with several spenders
 * would need its own lock, or a debit that refuses if there is too little money.
 */
import type { ChainableCommander, Redis } from 'ioredis';
import { inventory, type Listing, MARKET, memberOf, sold, user } from './data.ts';

/** The listing, if it is still for sale and the buyer has enough money. */
export async function offer(redis: Redis, buyer: string, member: string): Promise<Listing | undefined> {
  const [price, funds] = await values(redis.pipeline().zscore(MARKET, member).hget(user(buyer), 'funds'));
  if (price === null || Number(price) > Number(funds)) return undefined;
  return sold(member, Number(price));
}

export async function has(redis: Redis, { seller, item }: Listing): Promise<boolean> {
  return (await redis.sismember(inventory(seller), item)) === 1;
}

/** Resolves with false if a watched key has changed. */
export async function commitListing(redis: Redis, listing: Listing): Promise<boolean> {
  const { seller, item, price } = listing;
  return committed(redis.multi().zadd(MARKET, price, memberOf(listing)).srem(inventory(seller), item));
}

/** Resolves with false if a watched key has changed. */
export async function commitPurchase(redis: Redis, buyer: string, listing: Listing): Promise<boolean> {
  const { seller, item, price } = listing;
  return committed(
    redis
      .multi()
      .hincrby(user(seller), 'funds', price)
      .hincrby(user(buyer), 'funds', -price)
      .sadd(inventory(buyer), item)
      .zrem(MARKET, memberOf(listing)),
  );
}

async function committed(transaction: ChainableCommander): Promise<boolean> {
  return (await values(transaction)).length > 0;
}

/** The replies; empty if the transaction was not executed. */
async function values(commands: ChainableCommander): Promise<unknown[]> {
  const replies = (await commands.exec()) ?? [];
  return replies.map(([error, value]) => {
    if (error) throw error;
    return value;
  });
}
