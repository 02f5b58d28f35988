/**
 * The search for suspected deadlocks, for `holdfast top` and for the dashboard's list and graph. It reads what
 * it needs itself, so that they agree.
 *
 * A lock is *stalled* if others wait for it, even its newest lease is a long hold (`health.ts`), and none of its
 * leases has missed a renewal, and so is about to expire. A cycle of processes that hold and wait for stalled
 * locks is only a suspicion, since a process may do both in unrelated tasks. The library's own detection
 * (`deadlock/`) is certain, but sees only calls that are known to be nested.
 */
import { type Cycle, findCycles } from './cycles.ts';
import { holdLimit, MIN_LONG_HOLD_MS } from './health.ts';
import { HoldTimesReader } from './hold-times-reader.ts';
import { nameOfKey } from './keyspace.ts';
import { keysByProcess, type ListedLease, readParticipants } from './members.ts';
import { ProcessCache } from './process-cache.ts';
import type { Sender } from './sender.ts';

export interface QueuedLock {
  readonly name: string;
  readonly key: string;
  /** The keys of its queues. */
  readonly queues: readonly string[];
  readonly waiting: number;
  /** 0 for a paused semaphore, whose callers wait for an operator, and not for its holders. */
  readonly limit?: number | undefined;
  readonly leases: readonly Pick<ListedLease, 'clientId' | 'heldForMs' | 'renewal'>[];
}

export interface Deadlocks {
  readonly cycles: readonly Cycle[];
  /** How many locks were left out, because there are too many or a read has failed. */
  readonly unsearched: number;
}

/** Those that have gone without a grant for longest come first. */
const MAX_LOCKS = 500;
/** Long queues are costly to read, so a result is reused for this many times as long as that has taken. */
const REUSE_FACTOR = 10;

export class DeadlockSearch {
  private readonly processes: ProcessCache;
  private readonly holdTimes: HoldTimesReader;
  private last = { cycles: [] as Cycle[], names: '', reuseUntil: 0 };

  constructor(
    private readonly sender: Sender,
    private readonly prefix: string,
  ) {
    this.processes = new ProcessCache(sender, prefix);
    this.holdTimes = new HoldTimesReader(sender);
  }

  /** Never rejects. */
  async among(all: readonly QueuedLock[]): Promise<Deadlocks> {
    const candidates = all
      .filter(({ limit }) => limit !== 0)
      .filter((lock) => lock.waiting > 0 && lock.leases.length > 0 && sinceGrantMs(lock) > MIN_LONG_HOLD_MS)
      .filter(({ leases }) => leases.every(({ renewal }) => renewal.state !== 'missed'))
      .sort((a, b) => sinceGrantMs(b) - sinceGrantMs(a));
    const searched = candidates.slice(0, MAX_LOCKS);
    try {
      const cycles = await this.cyclesAmong(await this.stalled(searched));
      return { cycles, unsearched: candidates.length - searched.length };
    } catch {
      return { cycles: [], unsearched: candidates.length };
    }
  }

  private async stalled(locks: readonly QueuedLock[]): Promise<QueuedLock[]> {
    const { processes, holdTimes, prefix } = this;
    const keys = new Map(locks.flatMap(({ key, leases }) => leases.map(({ clientId }) => [clientId, key])));
    await processes.refresh(keys);
    const checks = locks.map(async (lock) => {
      const holders = lock.leases.map(({ clientId }) => clientId);
      const namespace = processes.namespaceOf(holders[0] ?? '') ?? prefix;
      const location = { clientPrefix: '', prefix: namespace, name: nameOfKey(lock.key, namespace) };
      const { limitMs } = holdLimit(await holdTimes.about(location, holders));
      return sinceGrantMs(lock) > limitMs ? [lock] : [];
    });
    return (await Promise.all(checks)).flat().sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  private async cyclesAmong(locks: readonly QueuedLock[]): Promise<Cycle[]> {
    if (locks.length < 2) return [];
    const { processes, last } = this;
    const names = JSON.stringify(locks.map(({ name }) => name));
    const startedAt = performance.now();
    if (names === last.names && startedAt < last.reuseUntil) return last.cycles;
    const participants = await readParticipants(this.sender, locks);
    const cardsOf = (ids: readonly string[]) => ids.map((id) => processes.infoOf(id));
    await processes.refresh(keysByProcess(participants));
    const cycles = findCycles(
      participants.map(({ name, holders, waiters }) => ({
        name,
        holders: cardsOf(holders),
        waiters: cardsOf(waiters),
      })),
    );
    this.last = { cycles, names, reuseUntil: startedAt + (performance.now() - startedAt) * REUSE_FACTOR };
    return cycles;
  }
}

function sinceGrantMs({ leases }: QueuedLock): number {
  return leases.reduce((least, { heldForMs }) => Math.min(least, heldForMs), Infinity);
}
