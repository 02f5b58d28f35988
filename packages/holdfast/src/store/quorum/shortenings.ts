/**
 * Tracks the shortening renewals that a node may still run. A majority confirms such a renewal without its
 * slowest node, where it may be overtaken by a later, longer renewal, and then cut the lease.
 *
 * For example, A and B confirm a renewal for 1 s, and then A and C one for 30 s. If C runs the first one
 * last, only A keeps the lease for 30 s. So the second renewal can be trusted for only 1 s.
 */
import { setBounded } from '../../util/bounded-map.ts';
import type { CallLimits } from '../target.ts';
import type { QuorumNode } from './node.ts';

interface Shortening {
  readonly node: number;
  readonly ttlMs: number;
  /** Set once it has failed or was resent. No reply can then prove that no copy is on its way. */
  isStray: boolean;
}

/** The map needs a bound, since a lease that was lost and never released leaves its entry behind. */
const MAX_LEASES = 10_000;

export class Shortenings {
  private readonly byLease = new Map<string, Set<Shortening>>();

  /** Sends a shortening renewal to one node, and tracks it until that node has certainly run it. */
  async send<T>(
    { index, store }: QuorumNode,
    { value, ttlMs }: { readonly value: string; readonly ttlMs: number },
    limits: CallLimits,
    renew: (limits: CallLimits) => Promise<T>,
  ): Promise<T> {
    const open = this.byLease.get(value) ?? new Set<Shortening>();
    const sent: Shortening = { node: index, ttlMs, isStray: false };
    setBounded(this.byLease, value, open.add(sent), MAX_LEASES);
    const { drops } = store;
    const resent = () => {
      sent.isStray = true;
      limits.resent?.();
    };
    try {
      return await renew({ ...limits, resent });
    } catch (error) {
      sent.isStray = true;
      throw error;
    } finally {
      sent.isStray ||= store.drops !== drops;
      // Only a node's shortest stray matters, so a node that keeps failing does not fill the set.
      const isCovered = [...open].some(
        (other) => other !== sent && other.isStray && other.node === index && other.ttlMs <= ttlMs,
      );
      if (!sent.isStray || isCovered) open.delete(sent);
      if (open.size === 0) this.byLease.delete(value);
    }
  }

  /** The open shortenings that could cut a renewal for `ttlMs`, if it were sent now. */
  below(value: string, ttlMs: number): readonly Shortening[] {
    return [...(this.byLease.get(value) ?? [])].filter((one) => one.ttlMs < ttlMs);
  }

  forget(value: string): void {
    this.byLease.delete(value);
  }
}
