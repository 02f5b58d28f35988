/**
 * The unanswered commands of one adapter. The `close()` of node-redis waits for its queue but stops
 * reconnecting, so in an outage, one command that Holdfast has left there would make it hang for ever.
 */
import { type Registered, Registry } from '../../util/registry.ts';

interface Entry extends Registered {
  readonly withdrawal: AbortController;
}

export class Outbox {
  private readonly pending = new Registry<Entry>();
  /** Creating a signal is slow, so the next command reuses that of the last. */
  private spare: Entry | undefined;

  /** @param send has to pass the signal to the client, which drops the command unless it is written */
  send(send: (withdrawal: AbortSignal) => Promise<unknown>): Promise<unknown> {
    const entry = this.spare ?? { withdrawal: new AbortController(), place: -1 };
    this.spare = undefined;
    const reply = send(entry.withdrawal.signal);
    this.pending.add(entry);
    reply.then(
      () => {
        this.pending.delete(entry);
        if (!entry.withdrawal.signal.aborted) this.spare = entry;
      },
      () => this.pending.delete(entry),
    );
    return reply;
  }

  withdraw(): void {
    for (const { withdrawal } of this.pending.all()) withdrawal.abort();
  }
}
