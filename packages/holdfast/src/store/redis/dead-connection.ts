/**
 * Warns if the client's connection, rather than the server, may be why commands get no replies: a NAT has
 * silently dropped it, or the client is slow to reconnect. Sends nothing.
 */
import type { Client } from '../../clients/client.ts';
import { backgroundTimeout } from '../../util/background.ts';
import type { Clock } from '../../util/clock.ts';
import { afterPendingIo } from '../../util/deadline.ts';

const SILENCE_MS = 2_000;
/** A busy process may have written the command only just before its timeout. */
const GRACE_MS = 250;

export class DeadConnectionWatch {
  private timer: NodeJS.Timeout | undefined;
  private stopped = false;

  constructor(
    private readonly client: Client,
    private readonly clock: Clock,
    private readonly traffic: { readonly replies: number },
    private readonly warn: (code: string, problem: string) => void,
  ) {}

  /** Called when a command that was sent at `sentAt` has failed without a reply. */
  unanswered(sentAt: number): void {
    const { client, traffic } = this;
    const { drops } = client;
    const { replies } = traffic;
    const remedyIfSilent = () =>
      this.stopped || traffic.replies !== replies || client.drops !== drops
        ? undefined
        : client.deadConnectionRemedy?.();
    if (this.timer !== undefined || remedyIfSilent() === undefined) return;
    const check = () => {
      this.timer = undefined;
      const remedy = remedyIfSilent();
      if (remedy !== undefined)
        this.warn(
          'HOLDFAST_DEAD_CONNECTION',
          `is connected but gets no replies. Unless the server is stalled or a blocking command is running on this client, a NAT or firewall has dropped the connection: ${remedy}`,
        );
    };
    const delayMs = Math.max(GRACE_MS, sentAt + SILENCE_MS - this.clock.now());
    this.timer = backgroundTimeout(() => afterPendingIo(check), delayMs).unref();
  }

  /** Called when a call has failed for good without a reply. */
  gaveUp(): void {
    const remedy = this.client.reconnectRemedy?.();
    if (remedy !== undefined)
      this.warn(
        'HOLDFAST_SLOW_RECONNECT',
        `makes long pauses between attempts to reconnect, so calls can fail and leases can expire after the server is back. Shorten its pauses with the option \`${remedy}\``,
      );
  }

  stop(): void {
    this.stopped = true;
    clearTimeout(this.timer);
  }
}
