/**
 * Writes the parking record of an instance, from which the tools know that they cannot see all waiting jobs
 * (`admin/parked-jobs.ts`). A new name is written at once. After that, the record goes along with the instance's
 * renewals once a minute, like the process info, in case the server has lost it.
 */
import { groupOf, parkingRecordId, parkingRecordOf } from '../../admin/parked-jobs.ts';
import type { Renewing } from '../../session/renewal-scheduler.ts';
import type { Session } from '../../session/session.ts';
import { inRootContext } from '../../util/background.ts';

const INTERVAL_MS = 60_000;
/** A parked job returns within two hours, and the process that parks it again records that. */
const KEEP_MS = 2 * 3_600_000 + 5 * INTERVAL_MS;
/** Once the entries have this many characters, further names are recorded by their groups, and then not at all. */
const MAX_LENGTH = { names: 10_000, groups: 20_000 };

export class ParkingRecorder implements Renewing {
  readonly ttlMs = INTERVAL_MS;
  renewAt = Infinity;
  registryIndex = -1;
  /** When each entry ends. An entry is the JSON of a queue's name, and a lock's name or group. */
  private readonly entries = new Map<string, number>();
  /** The number of characters in `entries`. */
  private length = 0;
  private isWriting = false;

  private constructor(private readonly session: Session) {
    session.renewals.add(this);
    session.observe(this);
  }

  static of(session: Session): ParkingRecorder {
    return bySession.getOrInsertComputed(session, () => new ParkingRecorder(session));
  }

  /** Records that a job of this queue was parked for these names. */
  add(queue: string, names: readonly string[]): void {
    const now = this.session.clock.now();
    for (const name of names) {
      const entry = this.entryFor(queue, name);
      if (entry === undefined) continue;
      if (!this.entries.has(entry)) {
        this.length += entry.length;
        this.renewAt = now;
      }
      this.entries.set(entry, now + KEEP_MS);
    }
    this.writeIfDue();
  }

  /** The next renewal writes the record again. */
  dataLost(): void {
    this.renewAt = this.session.clock.now();
  }

  queued(): void {
    this.renewAt = this.session.clock.now() + INTERVAL_MS;
  }

  async refresh(): Promise<void> {
    const { session, entries } = this;
    const now = session.clock.now();
    for (const [entry, endsAt] of entries) if (endsAt <= now) this.remove(entry);
    if (entries.size === 0 || session.closed) return;
    const queues = new Map<string, string[]>();
    for (const [queue, name] of entries.keys().map((entry) => JSON.parse(entry) as [string, string]))
      queues.getOrInsert(queue, []).push(name);
    const id = parkingRecordId(session.clientId);
    const ttlMs = Math.ceil(Math.max(...entries.values()) - now);
    await session.inBackground(session.store.announce(id, parkingRecordOf(queues), session.limits(), ttlMs));
  }

  private entryFor(queue: string, name: string): string | undefined {
    const fits = (entry: string, most: number) =>
      this.entries.has(entry) || this.length + entry.length <= most;
    const exact = JSON.stringify([queue, name]);
    if (fits(exact, MAX_LENGTH.names)) return exact;
    const group = JSON.stringify([queue, groupOf(name)]);
    return fits(group, MAX_LENGTH.groups) ? group : undefined;
  }

  private remove(entry: string): void {
    this.entries.delete(entry);
    this.length -= entry.length;
  }

  /** The names that are added during a write share the next one. */
  private writeIfDue(): void {
    if (this.isWriting || this.session.clock.now() < this.renewAt) return;
    this.isWriting = true;
    this.queued();
    void inRootContext(() => this.refresh()).then(() => {
      this.isWriting = false;
      this.writeIfDue();
    });
  }
}

const bySession = new WeakMap<Session, ParkingRecorder>();
