/**
 * Drains locked work before each of Nest's three shutdown phases, since an application may close its connections in any of them. The
 * instance stays open until the end: shutdown hooks may use locks, and the HTTP server still accepts requests during the first two phases.
 */
import type { Server, ServerResponse } from 'node:http';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Holdfast } from '../../holdfast.ts';
import { partsOf } from '../../holdfast-locks.ts';
import { heldByCaller } from '../../lease/held-by-caller.ts';
import type { Session } from '../../session/session.ts';
import { pause } from '../../util/deadline.ts';

const POLL_MS = 10;
/** A paused call may come from a shutdown hook, in which case the phase cannot end without it. */
const MAX_PAUSE_MS = 1_000;

export class Shutdown {
  started = false;
  private readonly session: Session;
  private readonly responses = new Set<ServerResponse>();
  private paused: Promise<void> | undefined;
  private resume: () => void = () => {};
  private timer: NodeJS.Timeout | undefined;

  constructor(
    holdfast: Holdfast,
    private remainingMs: number,
  ) {
    this.session = partsOf(holdfast).context.session;
  }

  trackRequests(server: Server | undefined): void {
    server?.prependListener?.('request', (_, response) => {
      this.responses.add(response);
      response.once('close', () => this.responses.delete(response));
    });
  }

  /** New calls wait while connections may be closing, so that they do not fail halfway. Calls made by running work go ahead. */
  admission(): Promise<void> | undefined {
    return this.paused && heldByCaller(this.session, undefined).length === 0 ? this.paused : undefined;
  }

  async beginPhase(): Promise<void> {
    this.started = true;
    // A response that is already streaming may never end. If it holds a lease, it counts as running work below.
    const inFlight = [...this.responses];
    await this.waitUntil(() =>
      inFlight.every((response) => response.headersSent || !this.responses.has(response)),
    );
    this.paused = new Promise((resolve) => {
      this.resume = resolve;
    });
    // A leader would otherwise keep running until `drainMs` is used up.
    for (const observer of this.session.observers) observer.closing?.();
    for (const acquire of this.session.acquires.all())
      if (acquire.within.every((hold) => hold.isProvisional)) acquire.close();
    // A call whose lease has just arrived starts in this turn of the event loop.
    await nextTurn();
    await this.waitUntil(settled(this.session.running.none()));
    // Cancelled acquires are undone while Redis is still connected. The limit is for callers that start waiting again.
    await this.waitUntil(settled(this.session.idle()), this.session.commandTimeoutMs);
    this.timer = setTimeout(() => this.endPhase(), MAX_PAUSE_MS);
  }

  endPhase(): void {
    clearTimeout(this.timer);
    this.paused = undefined;
    this.resume();
  }

  async releaseAll(): Promise<void> {
    await Promise.all(this.session.leases.all().map((lease) => lease.end('closed')));
  }

  /** All waits share one `drainMs`. */
  private async waitUntil(isDone: () => boolean, limitMs = this.remainingMs): Promise<void> {
    const startedAt = performance.now();
    const deadline = startedAt + Math.min(limitMs, this.remainingMs);
    await nextTurn();
    while (!isDone() && performance.now() < deadline) await pause(POLL_MS);
    this.remainingMs -= performance.now() - startedAt;
  }
}

function settled(work: Promise<void>): () => boolean {
  let done = false;
  void work.then(() => {
    done = true;
  });
  return () => done;
}
