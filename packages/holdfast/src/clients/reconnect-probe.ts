/**
 * Finds out whether the server is back while a client pauses between its attempts to reconnect. It uses a
 * separate connection, so the client sees no additional errors, and its count of retries is unaffected.
 */
import { isPermissionMissing } from '../failure.ts';
import { backgroundTimeout } from '../util/background.ts';
import { CALLS_SHARE_WORK } from '../util/runtime.ts';
import type { Link, LinkEvents } from './link.ts';

const MIN_TICK_MS = 250;
const MAX_TICK_MS = 500;
/** A probe without a reply is replaced after this many ticks. */
const TIMEOUT_TICKS = 8;
/** The longest pause that the remedies advise. A client that is no later than this is not blamed. */
export const ADVISED_PAUSE_MS = 500;

export type ProbeLink = Pick<Link, 'ready' | 'ping' | 'destroy'>;

interface Reconnecting {
  isPaused(): boolean;
  open(events: LinkEvents): ProbeLink;
  /** Is called when the server has replied during a pause. */
  serverIsBack?(): void;
  /** The client's option that shortens the pauses, with a value. */
  readonly remedy: string;
}

export class ReconnectProbe {
  private timer: NodeJS.Timeout | undefined;
  private probe: { readonly link: ProbeLink; ticks: number; repliedAt?: number } | undefined;
  private tickMs = MAX_TICK_MS;
  private isClosed = false;

  constructor(private readonly client: Reconnecting) {}

  /** Probes until the pause is over. A pause shorter than one tick costs no connection. */
  start(): void {
    if (this.isClosed || !CALLS_SHARE_WORK) return;
    this.timer ??= backgroundTimeout(this.tick, this.tickMs).unref();
  }

  /** For a pause of known length. Short ones come early in an outage, when short leases are still alive. */
  restart(pauseMs = Infinity): void {
    this.stop();
    this.tickMs = Math.min(MAX_TICK_MS, Math.max(MIN_TICK_MS, pauseMs / 4));
    this.start();
  }

  stop(): void {
    clearTimeout(this.timer);
    this.timer = undefined;
    this.discard();
  }

  close(): void {
    this.isClosed = true;
    this.stop();
  }

  /** `undefined` unless the client's pause is all that keeps it from the server. */
  remedy(): string | undefined {
    const lateMs = performance.now() - (this.probe?.repliedAt ?? Infinity);
    return lateMs > ADVISED_PAUSE_MS && this.client.isPaused() ? this.client.remedy : undefined;
  }

  private readonly tick = (): void => {
    this.timer = undefined;
    if (!this.client.isPaused()) {
      this.discard();
      return;
    }
    const { probe } = this;
    if (probe && probe.repliedAt === undefined && ++probe.ticks >= TIMEOUT_TICKS) this.discard();
    // A wrapped or mocked client may be unable to open a link.
    if (this.probe === undefined) this.connect().catch(() => {});
    this.start();
  };

  /** A link that has got a reply stays open, so that another outage is noticed. */
  private async connect(): Promise<void> {
    const lost = (): void => {
      if (this.probe?.link === link) this.discard();
    };
    const link = this.client.open({ lost, message() {}, dropped() {} });
    this.probe = { link, ticks: 0 };
    try {
      await link.ready;
      // A proxy accepts connections even while its server is down.
      await link.ping();
    } catch (error) {
      if (!isPermissionMissing(error)) lost();
    }
    if (this.probe?.link !== link) return;
    this.probe.repliedAt = performance.now();
    if (this.client.isPaused()) this.client.serverIsBack?.();
  }

  private discard(): void {
    const { probe } = this;
    this.probe = undefined;
    probe?.link.destroy();
  }
}
