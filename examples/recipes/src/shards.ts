import { setTimeout as sleep } from 'node:timers/promises';
import {
  anySignal,
  ClosedError,
  type Holdfast,
  type SemaphoreLease,
  type Slot,
} from 'holdfast';

const SHARDS = 12;
const BALANCE_MS = 1_000;
const RESTART_MS = 1_000;

/** Runs `work` for this process's shards until `stopping` aborts. */
export async function workOnShards(
  holdfast: Holdfast,
  work: (shard: Slot, signal: AbortSignal) => Promise<void>,
  stopping: AbortSignal,
) {
  const options = { limit: SHARDS, waitMs: Infinity };
  const workers = holdfast.semaphore('workers', options);
  const shards = holdfast.semaphore('shards', { ...options, slots: true });
  const mine = new Set<AbortController>();

  async function keepWorking(lease: SemaphoreLease, stop: AbortSignal) {
    const signal = anySignal([stop, lease.signal]);
    while (true) {
      try {
        await work(lease.slots[0] as Slot, signal);
      } catch (error) {
        if (!signal.aborted) console.error(error);
      }
      await sleep(RESTART_MS, undefined, { signal });
    }
  }

  function takeShard() {
    const surplus = new AbortController();
    const signal = anySignal([stopping, surplus.signal]);
    mine.add(surplus);
    // within: [] tells deadlock detection that balance() does not await this.
    shards
      .use((lease) => keepWorking(lease, signal), { signal, within: [] })
      .catch((error) => signal.aborted || console.error(error))
      .finally(() => mine.delete(surplus));
  }

  async function balance(membership: SemaphoreLease) {
    while (true) {
      const { leases } = await workers.inspect();
      const tokens = leases.map((l) => l.fencingToken).sort((a, b) => a - b);
      const rank = tokens.indexOf(membership.fencingToken);
      if (rank < 0) return; // the membership is lost, so join again
      // The oldest workers get the remainder: 12 over 5 is 3, 3, 2, 2, 2.
      const share = Math.ceil((SHARDS - rank) / tokens.length);
      for (const surplus of [...mine].slice(share)) surplus.abort();
      while (mine.size < share) takeShard();
      await sleep(BALANCE_MS, undefined, { signal: stopping });
    }
  }

  while (!stopping.aborted) {
    try {
      await workers.use(balance, { signal: stopping });
    } catch (error) {
      if (stopping.aborted) return;
      for (const shard of mine) shard.abort(); // the others will take them
      if (error instanceof ClosedError) {
        if (error.reason === 'shutdown') return;
        throw error; // the client is closed, so every retry would fail
      }
      console.error(error);
      await sleep(BALANCE_MS);
    }
  }
}
