/**
 * One hold of a mutex or semaphore object, and until when it is known to last.
 *
 * redis-semaphore has no `extend`, so programs renew or release a lock through a second object with the same
 * identifier. Objects of this process tell each other at once. To learn of other processes, an object that
 * does not renew its hold reads the remaining time from the server, if its identifier is known to anybody.
 */
import { MAX_WAIT_MS } from '../../options/values.ts';
import { validUntil } from '../../protocol/validity.ts';
import { inRootContext } from '../../util/background.ts';
import { realClearTimeout, realTimeout } from '../../util/real-timers.ts';
import { type Handle, NotOurs } from '../drop-in/handle.ts';
import type { KeepAlive } from '../drop-in/keep-alive.ts';
import type { Backend } from './backends.ts';

const MIN_READ_INTERVAL_MS = 100;

/** The holds of this process that have not ended, by `Handle.id`. */
const holds = new Map<string, Set<Held>>();

/**
 * Tells every object that has this hold when it expires.
 * @param sentAt when the request that says so was sent, so that a late reply does not undo a later one
 */
export function announce(id: string, expiresAt: number, sentAt: number): void {
  for (const held of holds.get(id) ?? []) held.learn(expiresAt, sentAt);
}

export class Held {
  keepAlive: KeepAlive | undefined;
  /** By `performance.now()`, like `knownAsOf`. */
  private expiresAt = 0;
  private knownAsOf = -Infinity;
  private id = '';
  private timer: NodeJS.Timeout | undefined;
  private hasEnded = false;

  /** @param isShared whether another process may know the identifier */
  constructor(
    private readonly backend: Backend,
    public handle: Handle,
    private readonly ttlMs: number,
    private readonly isShared: () => boolean,
  ) {}

  get isValid(): boolean {
    return this.expiresAt > performance.now();
  }

  /** Records that this object has acquired or renewed `handle`. */
  confirm(handle: Handle, sentAt: number): void {
    this.unlist();
    this.handle = handle;
    this.id = handle.id;
    if (!this.hasEnded) this.list();
    announce(this.id, handle.expiresAt, sentAt);
  }

  learn(expiresAt: number, sentAt: number): void {
    if (sentAt < this.knownAsOf) return;
    this.knownAsOf = sentAt;
    this.expiresAt = expiresAt;
  }

  /** Stops the renewals, and follows those of others for as long as the hold lasts. */
  follow(): void {
    this.stopTimers();
    const leftMs = this.expiresAt - performance.now();
    if (this.hasEnded || !(leftMs > 0)) {
      this.unlist();
      return;
    }
    this.list();
    // The reply should come before the expiry. The last read is for a renewal at the last moment.
    const delayMs = Math.max(MIN_READ_INTERVAL_MS, Math.min(this.ttlMs / 3, leftMs * 0.9, MAX_WAIT_MS));
    const read = () => {
      if (this.isShared()) void this.readExpiry();
      this.follow();
    };
    this.timer = inRootContext(() => realTimeout(read, delayMs)).unref();
  }

  /** Called when this object gives up the hold. */
  end(): void {
    this.hasEnded = true;
    this.stopTimers();
    this.unlist();
  }

  private async readExpiry(): Promise<void> {
    const sentAt = performance.now();
    try {
      const expiresAt = validUntil(sentAt, await this.backend.remainingMs(this.handle, this.ttlMs));
      // A request that was slow to reach the server makes the hold seem shorter than it is.
      this.learn(Math.max(this.expiresAt, expiresAt), sentAt);
    } catch (error) {
      if (!(error instanceof NotOurs)) return;
      this.learn(0, sentAt);
    }
    this.follow();
  }

  private stopTimers(): void {
    this.keepAlive?.stop();
    if (this.timer !== undefined) realClearTimeout(this.timer);
  }

  private list(): void {
    holds.getOrInsertComputed(this.id, () => new Set()).add(this);
  }

  private unlist(): void {
    const same = holds.get(this.id);
    if (same?.delete(this) && same.size === 0) holds.delete(this.id);
  }
}
