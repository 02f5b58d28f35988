/** Writes the beacon of an instance (`protocol/beacon.ts`). Short waits cause no command. */
import { BEACON_EVERY_MS, BEACON_TTL_MS, beaconId } from '../protocol/beacon.ts';
import type { Session } from '../session/session.ts';
import { backgroundTimeout } from '../util/background.ts';
import type { Poller } from './poller.ts';

export class Beacon {
  private timer: NodeJS.Timeout | undefined;
  /** Set while a write is in flight, so that they do not pile up in an outage. */
  private isWriting = false;

  /** @param pollers those of all names that the instance waits for */
  constructor(
    private readonly session: Session,
    private readonly pollers: ReadonlyMap<string, Poller>,
  ) {}

  /** Starts the timer, which runs until it finds that nobody waits. */
  start(): void {
    this.timer ??= backgroundTimeout(this.onTimer, BEACON_EVERY_MS).unref();
  }

  stop(): void {
    clearTimeout(this.timer);
    this.timer = undefined;
  }

  private readonly onTimer = (): void => {
    const { session, pollers } = this;
    this.timer = undefined;
    if (pollers.size === 0 || session.closed) return;
    this.start();
    // The process info is written with the renewals, which nothing else prompts in a process that only waits.
    session.renewals.renewDue(session.clock.now());
    const since = session.clock.now() - BEACON_EVERY_MS;
    if (this.isWriting || !pollers.values().some(({ first }) => (first?.startedAt ?? Infinity) <= since))
      return;
    this.isWriting = true;
    const write = session.store.announce(beaconId(session.clientId), '1', session.limits(), BEACON_TTL_MS);
    void session.inBackground(write).then(() => {
      this.isWriting = false;
    });
  };
}
