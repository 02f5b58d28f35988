/**
 * Lets concurrent calls share one probe of the server. A probe may never settle: its connection may have gone
 * silent, or its client may have forgotten it in a reconnect. So a call that finds an overdue probe starts
 * another. The first to end serves all callers, since the overdue one may only be slow.
 */
import type { Clock } from '../../util/clock.ts';
import { CALLS_SHARE_WORK } from '../../util/runtime.ts';

/** A server that does not reply gets at most one probe in this time. */
const OVERDUE_MS = 1_000;

export class SharedProbe {
  /** What the callers wait for. It is set while a probe is in flight. */
  private outcome: PromiseWithResolvers<void> | undefined;
  private overdueAt = -Infinity;

  /** @param probe records its own result, and never rejects. Several may be in flight. */
  constructor(
    private readonly clock: Clock,
    private readonly probe: () => Promise<void>,
  ) {}

  /** Resolves when a probe has ended. It has no timeout. */
  join(): Promise<void> {
    // On Cloudflare Workers, the probe of another request may never settle, so each call starts its own.
    if (!CALLS_SHARE_WORK) return this.probe();
    const now = this.clock.now();
    if (this.outcome !== undefined && now < this.overdueAt) return this.outcome.promise;
    this.overdueAt = now + OVERDUE_MS;
    this.outcome ??= Promise.withResolvers();
    const { outcome } = this;
    void this.probe().then(() => {
      if (this.outcome === outcome) this.outcome = undefined;
      outcome.resolve();
    });
    return outcome.promise;
  }
}
