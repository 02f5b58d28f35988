import { setTimeout as sleep } from 'node:timers/promises';
import { anySignal, type Holdfast, type Lease, type Slot } from 'holdfast';

const SHARDS = 12;
const BALANCE_MS = 1_000;

/** Runs `work` for this process's share of the shards, until `stopping` aborts. Never rejects. */
export async function workOnShards(
  holdfast: Holdfast,
  work: (shard: Slot, signal: AbortSignal) => Promise<void>, // runs until the signal aborts
  stopping: AbortSignal,
) {
  const workers = holdfast.semaphore('workers', {
    limit: SHARDS,
    waitMs: Infinity,
  });
  const shards = holdfast.semaphore('shards', {
    limit: SHARDS,
    slots: true,
    waitMs: Infinity,
  });
  const mine = new Set<AbortController>();

  function takeShard() {
    const surplus = new AbortController();
    const signal = anySignal([stopping, surplus.signal]);
    mine.add(surplus);
    shards
      .use(
        (lease) =>
          work(lease.slots[0] as Slot, anySignal([signal, lease.signal])),
        { signal, within: [] },
      )
      .catch((error) => signal.aborted || console.error(error))
      .finally(() => mine.delete(surplus));
  }

  async function balance(membership: Lease) {
    while (true) {
      const tokens = (await workers.inspect()).leases.map(
        ({ fencingToken }) => fencingToken,
      );
      const rank = tokens
        .sort((a, b) => a - b)
        .indexOf(membership.fencingToken);
      if (rank < 0) return; // the membership is lost, so join again
      const share = Math.ceil((SHARDS - rank) / tokens.length);
      for (const surplus of [...mine].slice(share)) surplus.abort();
      while (mine.size < share) takeShard();
      await sleep(BALANCE_MS, undefined, { signal: stopping });
    }
  }

  while (!stopping.aborted) {
    await workers.use(balance, { signal: stopping }).catch(async (error) => {
      if (stopping.aborted) return;
      console.error(error);
      for (const shard of mine) shard.abort(); // the other workers no longer count this one
      await sleep(BALANCE_MS);
    });
  }
}
