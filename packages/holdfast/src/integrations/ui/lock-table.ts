/**
 * The state of all known locks, refreshed on every poll. Plain locks are compared by MGET, and only read in full if they have changed or are
 * due for a renewal check. Nothing is remembered about other keys, since any of them may become a lock.
 */
import { isHelperKey, isQueueKey, type Kind, nameOfKey, parseHelperKey } from '../../admin/keyspace.ts';
import { tokenIn } from '../../protocol/holder-id.ts';
import { type KeyRules, lockKeys, readWriteKeys, semaphoreKeys } from '../../protocol/keys.ts';
import { inBatches, type Sender } from './sender.ts';
import { type LockSummary, readSnapshot } from './snapshot.ts';

export interface WatchedLock extends LockSummary {
  readonly name: string;
  readonly waiting: number;
}

/** How many unchanged locks each poll checks for missed renewals, round-robin. */
const CHECKS_PER_POLL = 300;

export class LockTable {
  /** By main key. */
  readonly locks: Map<string, WatchedLock> = new Map();
  /** Whether a lock has been left out because of `maxLocks`. */
  truncated = false;
  private queues: ReadonlyMap<string, number> = new Map();
  private nextCheck = 0;

  constructor(
    private readonly sender: Sender,
    private readonly rules: KeyRules,
    private readonly maxLocks: number,
  ) {}

  async refresh(scanned: readonly string[]): Promise<void> {
    const { prefix, clientPrefix } = this.rules;
    const toRead = new Set([...this.queues.keys(), ...this.dueForCheck()]);
    const toCompare = new Set<string>();
    for (const [key, { kind, waiting, overdue }] of this.locks)
      (kind === 'lock' && waiting === 0 && !overdue ? toCompare : toRead).add(key);
    for (const key of scanned) {
      if (isQueueKey(key, prefix) || !isHelperKey(key, prefix)) toRead.add(key);
      const mainKey = parseHelperKey(key, clientPrefix)?.mainKey;
      if (mainKey?.startsWith(prefix)) toCompare.add(mainKey);
    }
    await inBatches(
      this.sender,
      [...toCompare].filter((key) => !toRead.has(key)),
      async (keys) => {
        const values = (await this.sender.send({ name: 'MGET', keys })) as unknown[];
        for (const [i, key] of keys.entries())
          if (tokenIn(String(values[i])) !== this.locks.get(key)?.fencingToken) toRead.add(key);
      },
    );
    const { locks, queues } = await readSnapshot(this.sender, [...toRead]);
    this.queues = queues;
    for (const key of toRead) if (!locks.has(key)) this.locks.delete(key);
    for (const [key, summary] of locks) this.update(key, summary);
    for (const queue of queues.keys()) {
      const key = parseHelperKey(queue, clientPrefix)?.mainKey ?? '';
      const lock = this.locks.get(key);
      if (lock !== undefined) this.update(key, lock);
    }
  }

  /** Returns true if locks were left out and there is room again, so that the caller has to scan for them. */
  resetTruncation(): boolean {
    if (!this.truncated || this.locks.size >= this.maxLocks) return false;
    this.truncated = false;
    return true;
  }

  private update(key: string, summary: LockSummary): void {
    const name = nameOfKey(key, this.rules.prefix);
    const waiting = this.queues.get(this.queueKey(summary.kind, name)) ?? 0;
    if (summary.held + waiting === 0) this.locks.delete(key);
    else if (this.locks.has(key) || this.locks.size < this.maxLocks)
      this.locks.set(key, { ...summary, name, waiting });
    else this.truncated = true;
  }

  private dueForCheck(): string[] {
    const from = this.nextCheck < this.locks.size ? this.nextCheck : 0;
    this.nextCheck = from + CHECKS_PER_POLL;
    return [...this.locks.keys()].slice(from, this.nextCheck);
  }

  private queueKey(kind: Kind, name: string): string {
    if (kind === 'lock') return lockKeys(name, this.rules).queue;
    return kind === 'semaphore'
      ? semaphoreKeys(name, this.rules).waiters
      : readWriteKeys(name, this.rules).turns;
  }
}
