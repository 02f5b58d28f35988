/**
 * Notices a lost connection while leases are held, since the server may come back without them. It samples
 * the client's counter instead of listening to events: every adapter has the counter, and node-redis cannot
 * safely remove a listener.
 */

import type { Store } from '../store/store.ts';
import { backgroundTimeout } from '../util/background.ts';
import { CALLS_SHARE_WORK } from '../util/runtime.ts';
import type { RenewalScheduler } from './renewal-scheduler.ts';

const SAMPLE_MS = 100;

export class ReconnectWatch {
  private timer: NodeJS.Timeout | undefined;
  private changes = 0;

  constructor(
    private readonly store: Store,
    private readonly leases: { readonly size: number },
    private readonly renewals: RenewalScheduler,
  ) {}

  /**
   * Called when a hold begins. The timer stops by itself after the last hold, and never keeps the process
   * alive.
   */
  start(): void {
    if (this.timer !== undefined || this.store.capabilities.isLocal || !CALLS_SHARE_WORK) return;
    this.changes = this.countChanges();
    this.timer = backgroundTimeout(this.sample, SAMPLE_MS).unref();
  }

  stop(): void {
    clearTimeout(this.timer);
  }

  private countChanges(): number {
    return this.store.drops + (this.store.observeReturns?.() ?? 0);
  }

  private readonly sample = (): void => {
    this.timer = undefined;
    if (this.leases.size === 0) return;
    if (this.countChanges() !== this.changes) this.renewals.verifyAll();
    this.start();
  };
}
