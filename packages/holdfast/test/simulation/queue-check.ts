/**
 * Checks that the queues hold only callers that still wait. A caller does not know its holderId before the
 * grant, so the check counts: each entry needs a waiting caller of its instance that began before it.
 * Over a quorum, an entry counts if a majority has it, since one node may miss a release. A holder may keep
 * its entry there, which its release removes.
 */
import type { AnyLease } from './contest.ts';
import type { ModelServer } from './server/model-server.ts';
import type { SortedSet } from './server/sorted-set.ts';
import type { VirtualTime } from './virtual-time.ts';

/** A caller that has just left may still be queued: that covers slow packets, a reconnect and a retry. */
const LEAVING_MS = 1_000;

interface Wait {
  readonly clientId: string;
  readonly from: number;
  to: number;
}

export class QueueCheck {
  readonly violations: string[] = [];
  private readonly waits: Wait[] = [];
  /** When each holder over a quorum began its release, by holderId. */
  private readonly releasedAt = new Map<string | undefined, number>();
  private readonly firstSeen = new Map<string, number>();

  /** @param takesTurns whether callers share an entry, so that a later one may inherit it */
  constructor(
    private readonly time: VirtualTime,
    private readonly servers: readonly ModelServer[],
    private readonly takesTurns: boolean,
  ) {}

  /** Registers a caller of that instance. Returns the function to call when its wait has ended. */
  wait(clientId: string): () => void {
    const wait = { clientId, from: this.time.now, to: Infinity };
    this.waits.push(wait);
    return () => {
      wait.to = this.time.now;
    };
  }

  /** Registers a holder. Returns the function to call at its release. */
  hold(lease: AnyLease | { readonly holderId: string }): () => void {
    if (this.servers.length === 1 || !('holderId' in lease)) return () => {};
    const [holderId] = lease.holderId.split(':');
    this.releasedAt.set(holderId, Infinity);
    return () => void this.releasedAt.set(holderId, this.time.now);
  }

  /** Dates the entries, and returns those of each queue. */
  observe(): string[][] {
    const keys = new Set(this.servers.flatMap((server) => server.keys()));
    const queues = [...keys]
      .filter((key) => /:(queue|waiters|turns):/.test(key))
      .map((key) => this.entriesIn(key));
    for (const entry of queues.flat())
      if (!this.firstSeen.has(entry)) this.firstSeen.set(entry, this.time.now);
    return queues;
  }

  check(clientId: string): void {
    const { now } = this.time;
    const waits = this.waits.filter((wait) => wait.clientId === clientId && wait.to > now - LEAVING_MS);
    const seenAt = (entry: string) => (this.takesTurns ? now : (this.firstSeen.get(entry) ?? now));
    for (const queue of this.observe()) {
      const own = queue.filter((entry) => entry.includes(clientId) && !this.isOfHolder(entry));
      for (const at of new Set(own.map(seenAt))) {
        const entries = own.filter((entry) => seenAt(entry) <= at);
        const callers = waits.filter(({ from }) => from <= at).length;
        if (entries.length > callers)
          this.violations.push(
            `at ${now}, ${callers} callers still wait for the entries ${entries.join(', ')}`,
          );
      }
    }
  }

  private isOfHolder(entry: string): boolean {
    const [holderId] = entry.split(' ');
    return (this.releasedAt.get(holderId) ?? -Infinity) > this.time.now - LEAVING_MS;
  }

  private entriesIn(key: string): string[] {
    const all = this.servers.flatMap((server) => {
      const queue = server.peek(key)?.value as SortedSet | undefined;
      return queue?.slice(0, queue.size).map(({ member }) => member) ?? [];
    });
    const isOnMajority = (entry: string) =>
      all.filter((one) => one === entry).length > this.servers.length / 2;
    return [...new Set(all)].filter(isOnMajority);
  }
}
