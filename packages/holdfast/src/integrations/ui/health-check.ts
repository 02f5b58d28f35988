/** Finds the unhealthy holders whose leases look fine: those that hang, and killed `--at-least` jobs. */
import { type HoldLimit, holdLimit, isOverdue, MIN_LONG_HOLD_MS } from '../../admin/health.ts';
import { sinceAliveMs } from '../../admin/run-marks.ts';
import type { HoldAdvice } from '../../hold-times/advice.ts';
import type { WatchedLock } from './lock-table.ts';
import type { ProcessCache } from './process-cache.ts';
import type { Sender } from './sender.ts';

export interface CheckedLock extends WatchedLock {
  /** Set if others wait, and the oldest lease has exceeded this limit. */
  readonly longHold?: HoldLimit;
}

/** For how many leases one poll reads the hold times. The longest queues come first. */
const READS_PER_POLL = 20;

export class HealthCheck {
  /** By `leaseId`, for the contended leases of the last poll. */
  private limits = new Map<string, HoldLimit | undefined>();
  /** By client ID, for the holders of the last poll. One without an `aliveKey` is not asked again. */
  private sinceAlive = new Map<string, number | undefined>();

  constructor(
    private readonly sender: Sender,
    private readonly processes: ProcessCache,
    private readonly holdTimesOf: (name: string) => Promise<HoldAdvice | undefined>,
  ) {}

  /** @param locks by main key */
  async check(locks: ReadonlyMap<string, WatchedLock>, nowMs: number): Promise<CheckedLock[]> {
    // The fencing token is the time of the grant in µs.
    const ageMs = ({ clientId, fencingToken }: WatchedLock) =>
      clientId === '' ? 0 : nowMs - fencingToken / 1_000;
    const all = [...locks.values()];
    await Promise.all([
      this.readLimits(all.filter((lock) => lock.waiting > 0 && ageMs(lock) > MIN_LONG_HOLD_MS)),
      this.readAliveKeys([...locks].filter(([, lock]) => isOverdue(ageMs(lock), lock.ttlMs))),
    ]);
    return all.map((lock) => {
      const limit = this.limits.get(leaseId(lock));
      const overdue = lock.overdue || isOverdue(this.sinceAlive.get(lock.clientId), lock.ttlMs);
      return { ...lock, overdue, ...(limit && ageMs(lock) > limit.limitMs && { longHold: limit }) };
    });
  }

  private async readLimits(locks: readonly WatchedLock[]): Promise<void> {
    this.limits = new Map(locks.map(leaseId).map((id) => [id, this.limits.get(id)]));
    const unread = locks.filter((lock) => this.limits.get(leaseId(lock)) === undefined);
    const reads = unread
      .sort((a, b) => b.waiting - a.waiting)
      .slice(0, READS_PER_POLL)
      .map(async (lock) => this.limits.set(leaseId(lock), holdLimit(await this.holdTimesOf(lock.name))));
    // The next poll repeats a read that fails.
    await Promise.allSettled(reads);
  }

  private async readAliveKeys(locks: readonly (readonly [key: string, WatchedLock])[]): Promise<void> {
    const previous = this.sinceAlive;
    this.sinceAlive = new Map();
    const heldKeys = new Map(locks.map(([key, { clientId }]) => [clientId, key]));
    const reads = [...heldKeys].map(async ([id, key]) => {
      // The info of a dead process expires after an hour. A `--prefix` ends at the first colon.
      const namespace = this.processes.namespaceOf(id) ?? key.slice(0, key.indexOf(':') + 1);
      const hasNone = previous.has(id) && previous.get(id) === undefined;
      this.sinceAlive.set(id, hasNone ? undefined : await sinceAliveMs(this.sender, id, namespace));
    });
    await Promise.allSettled(reads);
  }
}

function leaseId({ name, fencingToken }: WatchedLock): string {
  return `${fencingToken} ${name}`;
}
