/**
 * Flow control for waiters that all have to poll, as after a reconnect. They passed the gate long ago, a few at
 * a time. Polling at once would block the server, and over a quorum fill the heap. So only a window of these
 * polls is in flight, and the names take turns, which lets the first waiter of each go early.
 */
import { LinkedMap } from '../../util/linked-map.ts';
import { MAX_BURST } from './group.ts';

/** Each step sends one poll, and gives a promise that resolves when the poll has ended. */
export type Polls = Iterator<Promise<void>>;

/** The window of one instance for one server, quorum or Cluster node. */
export class PollWindow {
  private readonly due = new LinkedMap<string, Polls>();
  private inFlight = 0;

  /** Replaces the polls that are still due for this key. */
  add(key: string, polls: Polls): void {
    this.due.push(key, polls);
    this.fill();
  }

  private fill(): void {
    for (let next = this.due.first; next && this.inFlight < MAX_BURST; next = this.due.first) {
      this.due.delete(next.key);
      const step = next.value.next();
      if (step.done) continue;
      this.due.push(next.key, next.value);
      this.inFlight++;
      void step.value.then(this.onEnd);
    }
  }

  private readonly onEnd = (): void => {
    this.inFlight--;
    this.fill();
  };
}
