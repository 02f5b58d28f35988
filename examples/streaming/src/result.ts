/* The result of a run, as printed by `--json`. Times in ms. */

export interface Kept {
  subscriber: string;
  token: number;
  /** Whether Redis still reported the original fencing token at the end. */
  sameToken: boolean;
  heldForMs: number;
  /** The hold time as a multiple of the TTL. */
  ttls: number;
  renewals: number;
  events: number;
  missed: number;
}

export interface HandedOver {
  left: string;
  next: string;
  /** From just before the release until the next waiter got the slot. */
  nextAfterMs: number;
}

export interface CutOff {
  subscriber: string;
  next: string;
  /** These times are relative to the start of the partition. */
  toldAfterMs: number;
  leaseEndsAfterMs: number;
  closedAfterMs: number;
  nextAfterMs: number;
  nextConnectedAfterMs: number;
  reason: string | undefined;
  /** Pushed to it after the cut: its connection to the stream was fine. */
  pushedMeanwhile: number;
  /**
   * It had not closed before the next one came, so the server ended it by its token. This needs a very busy
   * machine.
   */
  displaced: boolean;
}

export interface Killed {
  subscriber: string;
  next: string;
  /** The lease's remaining TTL and cooldown just before the kill, according to the server. */
  leftMs: number | undefined;
  nextAfterMs: number;
}

export interface Result {
  server: string;
  seats: number;
  subscribers: number;
  ttlMs: number;
  /** In grant order. */
  seated: string[];
  /** In request order. */
  asked: string[];
  handedOver: HandedOver;
  cutOff: CutOff;
  killed: Killed;
  kept: Kept;
  returned: HandedOver;
  connections: { total: number; maxOpen: number; displaced: string[] };
  end: { held: number; waiting: number; allAtOnce: boolean; oneMore: boolean };
  tookMs: number;
}

/** Describes the first violated invariant, if any. */
export function findViolation(result: Result): string | undefined {
  return [...brokenSeats(result), ...brokenLeases(result)][0];
}

function brokenSeats({ connections, seats, seated, asked, cutOff, end }: Result): string[] {
  const { maxOpen, displaced } = connections;
  const wrong = displaced.filter((name) => name !== cutOff.subscriber);
  return [
    maxOpen > seats && `${maxOpen} were connected at once, with ${seats} slots`,
    wrong.length > 0 && `${wrong.join(', ')} held a slot that was given to somebody else`,
    String(seated) !== String(asked) && `they queued in the order ${asked} but were admitted as ${seated}`,
    end.held + end.waiting > 0 && `when all had left, ${end.held} slots were held and ${end.waiting} waited`,
    !end.allAtOnce && 'when all had left, the slots could not be acquired at once',
    end.oneMore && `there was one slot more than ${seats}`,
  ].filter((text) => text !== false);
}

function brokenLeases({ cutOff, kept, killed, ttlMs }: Result): string[] {
  const { toldAfterMs, leaseEndsAfterMs, closedAfterMs, nextAfterMs } = cutOff;
  // Tolerance for scheduling delays on a busy machine.
  const busyMs = ttlMs / 2;
  const cooldownMs = ttlMs / 2; // the most that the default can be
  return [
    toldAfterMs > leaseEndsAfterMs + busyMs &&
      'the partitioned subscriber was notified after its lease had ended',
    closedAfterMs > nextAfterMs && 'the partitioned subscriber overlapped with the next holder',
    killed.nextAfterMs > ttlMs + cooldownMs + busyMs &&
      "the killed subscriber's slot was not free after its TTL and cooldown",
    !kept.sameToken && `${kept.subscriber} did not keep its original lease`,
    kept.missed > 0 && `${kept.subscriber} missed ${kept.missed} events`,
    kept.ttls < 10 && `${kept.subscriber} kept its lease for ${kept.ttls.toFixed(1)} TTLs only`,
  ].filter((text) => text !== false);
}
