/**
 * Finds out whether a wait is part of a deadlock. Only a caller that holds something can be in one. Its process writes a note on the server for
 * each of its leases, which says what the caller waits for. Then it reads who holds that, what those holders wait for, and so on. The last
 * caller to join a cycle finds all of it, since the others have written their notes before.
 *
 * The notes are read one after the other, so a cycle may consist of waits that never existed at the same time. It therefore counts only if
 * a second reading finds the same waits and holders: a wait that has ended never comes back, so all of them existed between the two
 * readings (a double collect: Afek et al., "Atomic Snapshots of Shared Memory", 1993). All processes that see the cycle choose the same
 * victim, the caller that has held something for the shortest time, and only its wait is given up.
 *
 * Each check costs a round trip for each lease of the caller, and two for each step of the chain. It is repeated after 20, 40 and 80 ms,
 * and then every 150 ms. A caller that holds nothing, or does not wait, costs nothing.
 */

import { DeadlockError, ServerRefusedError } from '../errors.ts';
import type { Hold } from '../lease/hold.ts';
import { processInfoOf } from '../session/process-info.ts';
import type { Session } from '../session/session.ts';
import type { Acquirable, CallLimits } from '../store/store.ts';
import { pause } from '../util/deadline.ts';
import { cycleOf, type Graph, sameCycle, shortestCycle, victimOf } from './graph.ts';
import { lookFrom } from './look.ts';
import { digestOf, note, unnote, type Wait } from './notes.ts';

const LOOK_MS = 150;
/** The first pause between two checks. It doubles up to `LOOK_MS`, since most deadlocks arise soon after a wait began. */
const SECOND_LOOK_MS = 20;

export interface Watched {
  readonly session: Session;
  readonly subject: Acquirable;
  /** The holderId of the waiting acquire. */
  readonly holderId: string;
  readonly holds: readonly Hold[];
  /** For an upgrade: the hold that it would change. */
  readonly changes: Hold | undefined;
}

export class DeadlockWatch {
  private readonly over = new AbortController();
  private readonly found = new AbortController();
  private readonly wait: Wait;

  constructor(private readonly watched: Watched) {
    const { session, subject, holderId, holds, changes } = watched;
    const { kind, name, permits = 1 } = subject;
    const { clientId } = session;
    const own = changes && { own: digestOf(changes.holderId, name) };
    const heldSince = performance.timeOrigin + Math.min(...holds.map(({ startedAt }) => startedAt));
    this.wait = {
      id: digestOf(holderId, name),
      kind,
      name,
      permits,
      ...own,
      clientId,
      since: Date.now(),
      heldSince,
    };
    void session.inBackground(this.run());
  }

  /** Aborts with a `DeadlockError` if this wait is the victim of a deadlock. */
  get signal(): AbortSignal {
    return this.found.signal;
  }

  /**
   * Removes the notes when the wait is over. This is sent before anything else that the caller does next: if it released a lock first, the
   * next holder of that lock could still read the note, and see a cycle that does not exist.
   */
  end(): void {
    if (this.isOver) return;
    this.over.abort();
    const { session } = this.watched;
    void session.inBackground(this.eachHold((hold) => unnote(hold, this.wait, session.limits())));
  }

  private get isOver(): boolean {
    return this.over.signal.aborted;
  }

  private async run(): Promise<void> {
    for (let delay = SECOND_LOOK_MS; !this.isOver; delay = Math.min(2 * delay, LOOK_MS)) {
      await this.look().catch((error: unknown) => this.failed(error));
      await pause(delay, this.over.signal);
    }
  }

  private async look(): Promise<void> {
    const { session } = this.watched;
    await this.eachHold((hold) => note(hold, this.wait, this.limits()));
    const first = await lookFrom(session.store, this.wait, this.limits());
    const cycle = cycleOf(first, this.wait.id);
    if (this.isOver || victimOf(cycle)?.id !== this.wait.id) return;
    const second = await lookFrom(session.store, this.wait, this.limits());
    const lasts = sameCycle(first, second, cycle) && cycleOf(second, this.wait.id).length > 0;
    if (this.isOver || !lasts) return;
    this.found.abort(await this.deadlock(second, cycle));
    this.end();
  }

  private async deadlock(graph: Graph, cycle: readonly Wait[]): Promise<DeadlockError> {
    const { session, subject } = this.watched;
    const now = Date.now();
    const waits = shortestCycle(graph, cycle, this.wait.id);
    const links = waits.map(async ({ clientId, name, kind, since }, i) => {
      const { name: holds } = waits.at(i - 1) ?? this.wait;
      const process = await processInfoOf(session, clientId);
      return { process, holds, waitsFor: name, kind, waitedMs: Math.max(0, now - since) };
    });
    return new DeadlockError(subject, await Promise.all(links));
  }

  private async eachHold(what: (hold: Hold) => Promise<void>): Promise<void> {
    await Promise.all(this.watched.holds.map(what));
  }

  /** The wait goes on if a check fails. Only a missing permission ends the checks, with a warning. */
  private failed(error: unknown): void {
    if (!(error instanceof ServerRefusedError) || error.reply !== 'NOPERM') return;
    this.watched.session.events.warn('HOLDFAST_NO_DEADLOCK_DETECTION', NO_PERMISSION);
    this.end();
  }

  private limits(): CallLimits {
    // Do not send a note again once the wait is over: it would say that the wait goes on.
    return { ...this.watched.session.limits(), unwanted: () => this.isOver };
  }
}

const NO_PERMISSION =
  'the user of this connection may not ask who holds what, or not note what it waits for, so deadlocks are not found; grant +type, and +get +set +del on the keys behind the prefix that begin with holdfast:waits:';
