/**
 * Tracks the shortening renewals that a node may still run. A majority confirms such a renewal without its
 * slowest node, where it may be overtaken by a later, longer renewal, and then cut the lease.
 *
 * For example, A and B confirm a renewal for 1 s, and then A and C one for 30 s. If C runs the first one
 * last, only A keeps the lease for 30 s. So the second renewal can be trusted for only 1 s.
 */
import { setBounded } from '../../util/bounded-map.ts';
import type { Clock } from '../../util/clock.ts';
import type { CallLimits } from '../target.ts';
import type { QuorumNode } from './node.ts';

interface Shortening {
  readonly node: number;
  readonly ttlMs: number;
  readonly sentAt: number;
}

/** The map needs a bound, since a lease that was lost and never released leaves its entry behind. */
const MAX_LEASES = 10_000;
/** After this time, a request without a reply counts as lost. Otherwise its node would be in doubt for good. */
const LOST_AFTER_MS = 60_000;

export class Shortenings {
  private readonly byLease = new Map<string, Set<Shortening>>();

  constructor(private readonly clock: Clock) {}

  /** Sends a shortening renewal to one node, and tracks it until that node has certainly run it. */
  async send<T>(
    { index, store }: QuorumNode,
    { value, ttlMs }: { readonly value: string; readonly ttlMs: number },
    limits: CallLimits,
    renew: (limits: CallLimits) => Promise<T>,
  ): Promise<T> {
    const open = this.byLease.get(value) ?? new Set<Shortening>();
    const sent = { node: index, ttlMs, sentAt: this.clock.now() };
    setBounded(this.byLease, value, open.add(sent), MAX_LEASES);
    const { drops } = store;
    // A disconnected client buffers the request, so its failed attempts to reconnect leave no copy behind.
    const isBuffered = store.lastReply('').isDisconnected === true;
    let wasResent = false;
    const resent = () => {
      wasResent = true;
      limits.resent?.();
    };
    const replied = () => {
      // If it may have been sent twice, a reply does not prove that no copy is on its way.
      if (!wasResent && (isBuffered || store.drops === drops)) open.delete(sent);
      if (this.byLease.get(value)?.size === 0) this.forget(value);
    };
    const reply = await renew({ ...limits, resent, repliedLate: replied });
    replied();
    return reply;
  }

  /** The shortenings that could cut a renewal for `ttlMs`, if it were sent now. */
  below(value: string, ttlMs: number): readonly Shortening[] {
    const open = this.byLease.get(value);
    if (open === undefined) return [];
    for (const one of open) if (this.clock.now() - one.sentAt > LOST_AFTER_MS) open.delete(one);
    return [...open].filter((one) => one.ttlMs < ttlMs);
  }

  forget(value: string): void {
    this.byLease.delete(value);
  }
}
