/** Writes attempts and leases into the history. */
import type { Lease, LeaseLostError, ReadWriteLease, SemaphoreLease } from '../../src/index.ts';
import type { Attempt, History, Hold } from './history.ts';
import { now } from './time.ts';

const DEFAULT_TTL_MS = 10_000;

export class Recorder {
  readonly #open = new Map<Lease, Hold>();

  constructor(private readonly history: History) {}

  ask(what: Omit<Attempt, 'id' | 'from' | 'to'>): Attempt {
    const attempt = { ...what, id: this.history.attempts.length, from: now(), to: Infinity };
    const { id, instance, method, names, options, identifier, nested, wants } = attempt;
    this.history.attempts.push(attempt);
    this.history.log(
      `#${id} i${instance} ${method} ${names} ${JSON.stringify({ ...options, ...wants, identifier, nested })}`,
    );
    return attempt;
  }

  settle(attempt: Attempt, outcome: string, detail = ''): void {
    attempt.to = now();
    attempt.outcome = outcome;
    if (outcome !== 'granted') this.history.log(`#${attempt.id} ${outcome} ${detail}`);
  }

  holdOf(lease: Lease): Hold | undefined {
    return this.#open.get(lease);
  }

  begin(attempt: Attempt, lease: Lease, previous?: Hold, newMode?: Hold['mode']): void {
    const { permits, slots } = lease as Partial<SemaphoreLease>;
    const sameLease = previous?.attempt === attempt ? previous : undefined;
    const hold: Hold = {
      attempt,
      previous,
      name: lease.name,
      token: lease.fencingToken,
      holderId: lease.holderId,
      permits: permits ?? 1,
      slots: slots?.map(({ slot }) => slot) ?? [],
      mode: newMode ?? (lease as Partial<ReadWriteLease>).mode ?? (permits ? 'permits' : 'write'),
      ttls: sameLease?.ttls ?? [attempt.options.ttlMs ?? DEFAULT_TTL_MS],
      renewing: sameLease?.renewing ?? attempt.options.renew ?? true,
      from: now(),
      to: Infinity,
      heldAt: -Infinity,
      validUntil: -Infinity,
    };
    this.history.holds.push(hold);
    this.#open.set(lease, hold);
    this.sample();
    this.history.log(`#${attempt.id} holds ${JSON.stringify(lease)}`);
    const lose = () => {
      if (this.#open.get(lease) !== hold) return;
      hold.lost = (lease.signal.reason as LeaseLostError).reason;
      this.#close(lease, `loses (${hold.lost})`);
    };
    if (lease.signal.aborted) lose();
    else lease.signal.addEventListener('abort', lose);
  }

  end(lease: Lease, verb: string): void {
    this.sample();
    this.#close(lease, verb);
  }

  /** Reads the clock first, so a pause in between cannot make a hold look longer than it was. */
  sample(): void {
    const at = now();
    for (const [lease, hold] of this.#open)
      if (lease.isHeld) Object.assign(hold, { heldAt: at, validUntil: at + lease.remainingMs() });
  }

  #close(lease: Lease, verb: string): void {
    const hold = this.#open.get(lease);
    if (hold === undefined) return;
    hold.to = now();
    this.#open.delete(lease);
    this.history.log(`#${hold.attempt.id} ${verb} ${hold.name}`);
  }
}
