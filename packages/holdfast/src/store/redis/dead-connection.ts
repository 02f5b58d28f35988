/**
 * Warns if the client's connection, rather than the server, may be why commands get no replies: a NAT has
 * silently dropped it, or the client is slow to reconnect. In a Cluster, it also has the client look for
 * the successor of a silent primary, which no client does while the old connection stays open.
 */
import type { Client } from '../../clients/client.ts';
import { backgroundTimeout } from '../../util/background.ts';
import type { Clock } from '../../util/clock.ts';
import { afterPendingIo } from '../../util/deadline.ts';
import type { LastReplies } from './last-replies.ts';

const SILENCE_MS = 2_000;
/** A busy process may have written the command only just before its timeout. */
const GRACE_MS = 250;
const SEARCH = { afterMs: 1_000, everyMs: 500 };

export class DeadConnectionWatch {
  private timer: NodeJS.Timeout | undefined;
  private searchTimer: NodeJS.Timeout | undefined;
  private stopped = false;

  constructor(
    private readonly client: Client,
    private readonly clock: Clock,
    private readonly lastReplies: LastReplies,
    private readonly commandTimeoutMs: number,
    private readonly warn: (code: string, problem: string) => void,
  ) {}

  /** Called with each attempt. A search that began only at its timeout could come too late for a lease. */
  sent(): void {
    if (this.client.findPrimary === undefined || this.searchTimer !== undefined || this.stopped) return;
    this.searchTimer = backgroundTimeout(() => afterPendingIo(this.search), SEARCH.everyMs).unref();
  }

  private readonly search = (): void => {
    this.searchTimer = undefined;
    if (this.stopped || this.client.state !== 'usable') return;
    const now = this.clock.now();
    const awaitedSince = now - this.commandTimeoutMs - SILENCE_MS;
    const awaited = this.lastReplies.unanswered().filter(({ latestSentAt }) => latestSentAt > awaitedSince);
    const silent = awaited.filter(({ silentSince }) => now - silentSince >= SEARCH.afterMs);
    const key = silent[Math.floor(Math.random() * silent.length)]?.latestKey;
    if (key !== undefined) void this.client.findPrimary?.(key);
    if (awaited.length > 0) this.sent();
  };

  /** Called when a command that was sent at `sentAt` has failed without a reply. */
  unanswered(sentAt: number, key: string | undefined): void {
    const { client, lastReplies } = this;
    const traffic = lastReplies.at(key);
    const { drops } = client;
    const { replies } = traffic;
    const remedyIfSilent = () =>
      this.stopped || traffic.replies !== replies || client.drops !== drops || lastReplies.at(key) !== traffic
        ? undefined
        : client.deadConnectionRemedy?.(key);
    if (this.timer !== undefined || remedyIfSilent() === undefined) return;
    const check = () => {
      this.timer = undefined;
      const remedy = remedyIfSilent();
      const { place } = lastReplies.read(key);
      if (remedy !== undefined)
        this.warn(
          'HOLDFAST_DEAD_CONNECTION',
          `is connected but gets no replies${place ? ` for ${place}` : ''}. Unless the server is stalled or a blocking command is running on this client, a NAT or firewall has dropped the connection: ${remedy}`,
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
    clearTimeout(this.searchTimer);
  }
}
