/**
 * Keeps a lock or permit taken for a while although nobody holds it any more. Two options ask for that:
 * - `minHoldMs` keeps it taken for that long after the grant, however early the lease is released. With
 *   `minHoldFrom: 'release'`, the time counts from the release.
 * - `cooldownMs` keeps it taken for that long after a lease has *expired*, or was cut off by `close()` or
 *   `maxHoldMs`. It does not apply after a normal release.
 *
 * Both work by wrapping the target. Acquires and renewals ask the server for a longer lease than the holder
 * is told, which covers a lease that nobody releases. A release tells the server how long the lock stays
 * taken. The holder measures that from the moment when it received the grant, so the time is never too short.
 *
 * For example, with `ttlMs: 10_000` and `cooldownMs: 5_000`, the key expires after 15 s, but the holder
 * trusts it for only 10 s. With `minHoldMs: 60_000`, a release after 20 s leaves the lock taken for 40 s
 * more.
 */

import { Wrapper } from '../lease/wrapper.ts';
import type { LeaseSettings } from '../options/settings.ts';
import type { QueueEntry, RenewReply } from '../protocol/grant.ts';
import { driftMs } from '../protocol/validity.ts';
import type {
  Acquirable,
  AcquireReply,
  AcquireRequest,
  CallLimits,
  OnLateGrant,
  ReleaseReply,
} from '../store/target.ts';
import type { Clock } from '../util/clock.ts';

/** Wraps `target` for one acquire if it has to cool down. */
export function withCooldown(
  target: Acquirable,
  { minHoldMs, minHoldFrom }: LeaseSettings,
  clock: Clock,
  cooldownMs = 0,
): Acquirable {
  if (minHoldMs + cooldownMs === 0) return target;
  const fromRelease = minHoldFrom === 'release';
  // If `minHoldMs` counts from the release, it also has to follow an expiry, just like a cooldown.
  const afterEndMs = Math.max(cooldownMs, fromRelease ? minHoldMs : 0);
  return new Cooling(target, clock, minHoldMs, fromRelease, afterEndMs);
}

class Cooling extends Wrapper {
  /** Set when the hold begins, and cleared if no work was done under it. */
  private lease: { readonly value: string; readonly receivedAt: number } | undefined;
  /** Set when `close()` or `maxHoldMs` ends the hold. The release then applies the cooldown. */
  private isCutOff = false;

  constructor(
    target: Acquirable,
    private readonly clock: Clock,
    private readonly minHoldMs: number,
    private readonly fromRelease: boolean,
    cooldownMs: number,
  ) {
    super(target, cooldownMs);
  }

  override onHoldBegan(value: string): void {
    this.lease = { value, receivedAt: this.clock.now() };
  }

  override onHoldUnused(): void {
    this.lease = undefined;
  }

  override onHoldCutOff(): void {
    this.isCutOff = true;
  }

  override acquire(request: AcquireRequest, limits: CallLimits, late: OnLateGrant): Promise<AcquireReply> {
    const longer = {
      ...request,
      ttlMs: this.onServerMs(request.ttlMs),
      entry: request.entry && this.longer(request.entry),
    };
    return this.target.acquire(longer, limits, late);
  }

  /** A lease that no caller ever got is free immediately. */
  override release(value: string, limits: CallLimits, entry?: QueueEntry): Promise<ReleaseReply> {
    const cooldownMs = this.isCutOff ? this.cooldownMs : 0;
    const takenMs = value === this.lease?.value ? Math.max(this.takenMs, cooldownMs) : 0;
    return this.target.release(value, limits, entry && this.longer(entry), takenMs);
  }

  override onDetach(value: string, entry: QueueEntry | undefined): Promise<void> {
    return this.target.onDetach(value, entry && this.longer(entry));
  }

  override async renew(
    value: string,
    ttlMs: number,
    limits: CallLimits,
    shortens?: boolean,
  ): Promise<RenewReply> {
    const reply = await this.target.renew(value, this.onServerMs(ttlMs), limits, shortens);
    if (limits.maxTrustedMs !== undefined) limits.maxTrustedMs -= this.cooldownMs;
    return reply;
  }

  /**
   * Lengthens the lease in a queue entry. The result must not vary, or the server would not find it again.
   */
  private longer(entry: QueueEntry): QueueEntry {
    return { ...entry, leaseMs: Math.max(entry.leaseMs + this.cooldownMs, this.minHoldMs) };
  }

  private onServerMs(ttlMs: number): number {
    return Math.max(ttlMs + this.cooldownMs, this.takenMs);
  }

  /** For how long `minHoldMs` would keep the lock taken if the lease were released now. */
  override get takenMs(): number {
    if (this.fromRelease || this.lease === undefined) return this.minHoldMs;
    const heldMs = this.clock.now() - this.lease.receivedAt;
    // The drift is added because our clock may run faster than the server's.
    return Math.max(0, Math.ceil(this.minHoldMs - heldMs + driftMs(heldMs)));
  }
}
