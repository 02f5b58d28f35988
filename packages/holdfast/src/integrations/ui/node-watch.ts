/**
 * Watches all locks of one server with as little work for it as possible. Each poll does three things: it compares the values of known
 * locks, a thousand for each MGET; it continues SCAN where the last poll has stopped; and a script reads the details of locks that are new,
 * have changed, have waiters, or have their turn for a check.
 */

import { isHelperKey, isQueueKey, type Kind, keyPattern, nameOfKey } from '../../admin/keyspace.ts';
import type { Client } from '../../clients/client.ts';
import { type KeyRules, lockKeys, readWriteKeys, semaphoreKeys } from '../../protocol/keys.ts';
import { type LockSummary, readSnapshot } from './snapshot.ts';

export interface WatchedLock extends LockSummary {
  readonly name: string;
  readonly waiting: number;
}

export interface WatchBounds {
  readonly prefix: string;
  /** No more locks than this are watched. */
  readonly maxLocks: number;
}

const SCAN_COUNT = 1_000;
/**
 * How many SCAN calls one poll makes: until all keys have been seen once; after that; and if the server has more other keys than `others`
 * can remember, since those are read again each time.
 */
const FIRST_SCANS = 20;
const SCANS = 8;
const FEW_SCANS = 2;
const MAX_OTHERS = 200_000;
/** How many unchanged locks each poll checks in turn, to see whether they are renewed. */
const CHECKS_PER_POLL = 300;
const BATCH_SIZE = 1_000;

const KEYS_OF = { lock: lockKeys, semaphore: semaphoreKeys, 'read-write lock': readWriteKeys } as const;

export class NodeWatch {
  readonly seen = new Map<string, WatchedLock>();
  nowMs = 0;
  /** True once SCAN has returned all keys. */
  complete = false;
  /** True if the server has more locks than are watched. */
  cut = false;
  private readonly queues = new Map<string, number>();
  private readonly others = new Set<string>();
  private readonly rules: KeyRules;
  private cursor = '0';
  private turn = 0;

  constructor(
    private readonly node: Client,
    private readonly cluster: boolean,
    private readonly bounds: WatchBounds,
  ) {
    this.rules = { prefix: bounds.prefix, clientPrefix: node.keyPrefix };
  }

  async poll(): Promise<void> {
    const toRead = new Set([...(await this.changed()), ...(await this.found()), ...this.due()]);
    const { nowMs, locks, queues } = await readSnapshot(this.node, this.cluster, [...toRead]);
    this.nowMs = nowMs || this.nowMs;
    for (const key of toRead) if (this.isQueue(key)) this.queues.delete(key);
    for (const [key, waiting] of queues) this.queues.set(key, waiting);
    for (const key of toRead) {
      const held = locks.get(key);
      if (held !== undefined) this.keep(key, held);
      else if (!this.seen.delete(key) && !this.isQueue(key) && this.others.size < MAX_OTHERS)
        this.others.add(key);
    }
    for (const [key, one] of this.seen) {
      const waiting = this.queues.get(this.queueOf(one.kind, one.name)) ?? 0;
      if (waiting !== one.waiting) this.seen.set(key, { ...one, waiting });
    }
  }

  private keep(key: string, summary: LockSummary): void {
    if (!this.seen.has(key) && this.seen.size >= this.bounds.maxLocks) {
      this.cut = true;
      return;
    }
    const name = nameOfKey(key, this.rules.prefix);
    this.seen.set(key, { ...summary, name, waiting: this.queues.get(this.queueOf(summary.kind, name)) ?? 0 });
  }

  /** Known locks whose value has changed or is gone. A Cluster cannot run this MGET over several slots; there, the checks in turn find them. */
  private async changed(): Promise<string[]> {
    if (this.cluster) return [];
    const locks = [...this.seen].filter(([, { kind }]) => kind === 'lock');
    const changed: string[] = [];
    for (let from = 0; from < locks.length; from += BATCH_SIZE) {
      const part = locks.slice(from, from + BATCH_SIZE);
      const values = (await this.node.send({ name: 'MGET', keys: part.map(([key]) => key) })) as unknown[];
      for (const [i, [key, { fencingToken }]] of part.entries())
        if (!String(values[i] ?? '').endsWith(`:${fencingToken}`)) changed.push(key);
    }
    return changed;
  }

  /** New keys among those that SCAN returns in this poll. */
  private async found(): Promise<string[]> {
    const { prefix, clientPrefix } = this.rules;
    const front = clientPrefix + prefix;
    const match = front === '' ? [] : ['MATCH', keyPattern('*', front)];
    const found: string[] = [];
    const later = this.others.size >= MAX_OTHERS ? FEW_SCANS : SCANS;
    const scans = this.complete ? later : FIRST_SCANS;
    for (let i = 0; i < scans; i++) {
      const tail = [this.cursor, ...match, 'COUNT', String(SCAN_COUNT)];
      const [next, keys] = (await this.node.send({ name: 'SCAN', keys: [], tail })) as [unknown, unknown[]];
      for (const physical of keys) {
        const key = String(physical).slice(clientPrefix.length);
        if (this.isQueue(key) ? !this.queues.has(key) : this.isNew(key)) found.push(key);
      }
      this.cursor = String(next);
      if (this.cursor !== '0') continue;
      this.complete = true;
      break;
    }
    return found;
  }

  private isNew(key: string): boolean {
    return !this.seen.has(key) && !this.others.has(key) && !isHelperKey(key, this.rules.prefix);
  }

  /** The queues, semaphores, read-write locks and locks with waiters, and some of the other locks in turn. */
  private due(): string[] {
    const all = [...this.seen];
    const inTurn = all.slice(this.turn, this.turn + CHECKS_PER_POLL);
    this.turn = this.turn + CHECKS_PER_POLL >= all.length ? 0 : this.turn + CHECKS_PER_POLL;
    const special = all
      .filter(([, { kind, waiting }]) => kind !== 'lock' || waiting > 0)
      .slice(0, CHECKS_PER_POLL);
    return [...[...inTurn, ...special].map(([key]) => key), ...this.queues.keys()];
  }

  private isQueue(key: string): boolean {
    return isQueueKey(key, this.rules.prefix);
  }

  private queueOf(kind: Kind, name: string): string {
    const keys = KEYS_OF[kind](name, this.rules);
    return 'queue' in keys ? keys.queue : 'waiters' in keys ? keys.waiters : keys.turns;
  }
}
