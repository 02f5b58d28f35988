/** Counts the waits on each channel, and reports the channels on which nobody has waited for a while. */
import { backgroundTimeout } from '../util/background.ts';

/** A channel is kept for this long after its last wait, so that a busy lock subscribes only once. */
const IDLE_MS = 5_000;
/** A sweep visits every channel, so there are at most a few a second. */
const MIN_SWEEP_MS = 250;

export class ChannelUses {
  private readonly uses = new Map<string, { waits: number; lastUsed: number }>();
  /** Never keeps the process alive. */
  private timer: NodeJS.Timeout | undefined;

  constructor(private readonly onIdle: (channels: readonly string[], areAll: boolean) => void) {}

  hasWaits(channel: string): boolean {
    return (this.uses.get(channel)?.waits ?? 0) > 0;
  }

  entered(channel: string): void {
    const use = this.uses.get(channel);
    if (use === undefined) this.uses.set(channel, { waits: 1, lastUsed: 0 });
    else use.waits++;
  }

  left(channel: string): void {
    const use = this.uses.get(channel);
    if (use === undefined) return;
    use.waits--;
    use.lastUsed = performance.now();
    this.timer ??= backgroundTimeout(this.sweep, IDLE_MS).unref();
  }

  clear(): void {
    clearTimeout(this.timer);
    this.timer = undefined;
    this.uses.clear();
  }

  private readonly sweep = (): void => {
    const now = performance.now();
    const idle: string[] = [];
    let nextMs = Infinity;
    for (const [channel, { waits, lastUsed }] of this.uses) {
      if (waits > 0) continue;
      const leftMs = lastUsed + IDLE_MS - now;
      if (leftMs > 0) nextMs = Math.min(nextMs, Math.max(MIN_SWEEP_MS, leftMs + 1));
      else idle.push(channel);
    }
    for (const channel of idle) this.uses.delete(channel);
    this.timer = nextMs < Infinity ? backgroundTimeout(this.sweep, nextMs).unref() : undefined;
    this.onIdle(idle, this.uses.size === 0);
  };
}
