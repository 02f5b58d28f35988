/**
 * Adds to `RedisStore` everything that `holdfast/lock` does not need: semaphores, read-write locks, several
 * locks in one step, and a node of a quorum.
 */
import { scripts } from '../lua/generated-all.ts';
import { keySlot } from '../protocol/hash-slot.ts';
import { readWriteKeys, semaphoreKeys, sharedFenceKey } from '../protocol/keys.ts';
import { entryKind } from '../protocol/wire-format.ts';
import type { Features } from './capabilities.ts';
import type { Snapshot } from './guard.ts';
import type { StoredReadWrite } from './read-write.ts';
import { Batchable } from './redis/batcher.ts';
import { KnownFences } from './redis/known-fences.ts';
import type { TableServer } from './redis/lease-table.ts';
import { RedisLock } from './redis/redis-lock.ts';
import { RedisLocks } from './redis/redis-locks.ts';
import { RedisReadWrite } from './redis/redis-read-write.ts';
import { redisResult } from './redis/redis-result.ts';
import { RedisSemaphore } from './redis/redis-semaphore.ts';
import { RedisSlots } from './redis/redis-slots.ts';
import { RedisStore, type RedisStoreOptions } from './redis/redis-store.ts';
import { RedisVoter } from './redis/redis-voter.ts';
import { fenceGroup, SharedFence } from './redis/shared-fence.ts';
import type { SemaphoreRules, StoredLock, StoredLocks, StoredSemaphore } from './stored.ts';
import type { CallLimits } from './target.ts';

const BATCHABLE = new Batchable(
  [scripts.renew, scripts.semaphoreRenew, scripts.readWriteRenew],
  [
    ...[scripts.take, scripts.acquire, scripts.release, scripts.acquireRead, scripts.commit],
    ...[scripts.semaphoreAcquire, scripts.semaphoreRelease],
    ...[scripts.readWriteAcquire, scripts.readWriteRelease],
  ],
);

export class CompleteStore extends RedisStore {
  private readonly tableServer: TableServer = {
    runner: this.runner,
    localDelivery: this.localDelivery,
    kindInQueue: entryKind(this.client.cluster, false),
    channelOf: this.channelOf,
  };

  private readonly fences: KnownFences;
  private readonly sharedFence: SharedFence;

  constructor(options: RedisStoreOptions) {
    super(options, BATCHABLE);
    Object.assign(this.capabilities, {
      semaphore: (name, rules) => this.semaphore(name, rules),
      readWrite: (name) => this.readWrite(name),
      singleFlight: (name) => redisResult(this.runner, name, this.rules),
      together: (locks, snapshot) => this.together(locks, snapshot),
    } satisfies Partial<Features>);
    this.fences = new KnownFences(options.clock, !options.client.cluster);
    this.sharedFence = new SharedFence(
      options.client.cluster ? undefined : sharedFenceKey(this.rules.prefix),
    );
  }

  /**
   * Not possible for locks in different slots of a Cluster, behind a sharding proxy, and with `minReplicas`,
   * where each lock needs its own WAIT.
   */
  together(locks: readonly StoredLock[], snapshot?: Snapshot): StoredLocks | undefined {
    const [first, ...others] = locks.filter((lock) => lock instanceof RedisLock);
    if (first === undefined || others.length !== locks.length - 1 || this.minReplicas > 0) return undefined;
    const slotOf = ({ key }: RedisLock) => keySlot(this.rules.clientPrefix + key);
    const { checksSlots, state } = this.sharding;
    if (checksSlots ? others.some((one) => slotOf(one) !== slotOf(first)) : state === 'sharded')
      return undefined;
    return new RedisLocks(this.runner, this.sharding, [first, ...others], snapshot);
  }

  /** This server as one node of a quorum. */
  voter(name: string, group = fenceGroup(name)): RedisVoter {
    return new RedisVoter(this.lockOf(name, true), this.fences, this.sharedFence, group);
  }

  slots(name: string): RedisSlots {
    const kind = entryKind(this.client.cluster, true);
    return new RedisSlots(this.runner, semaphoreKeys(name, this.rules), this.channelOf, kind);
  }

  /** Reads the server's `run_id`, if the user may, and its clock. Also probes the shared fence. */
  async identify(limits: CallLimits): Promise<Identity> {
    // Probes are repeated only together with the script. A backoff of their own could delay the first vote.
    const once = { deadlineAt: limits.deadlineAt, isCancelled: () => true };
    const { info, serverUs } = await this.sharedFence.probeAround(
      (beforeRetry) => this.serverInfo('server', { limits, beforeRetry }),
      (key) => this.serverInfo('server', { limits: once }, key),
    );
    return { runId: /^run_id:(\S+)/m.exec(info)?.[1], serverUs };
  }

  semaphore(name: string, rules: SemaphoreRules): StoredSemaphore {
    const keys = semaphoreKeys(name, this.rules);
    return new RedisSemaphore(this.tableServer, keys, rules);
  }

  readWrite(name: string): StoredReadWrite {
    return new RedisReadWrite(this.tableServer, readWriteKeys(name, this.rules));
  }
}

export interface Identity {
  readonly runId: string | undefined;
  readonly serverUs: number;
}
