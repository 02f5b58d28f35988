/** The texts that travel through the server: queue entries, and the messages on a process's channel. */

import type { QueueEntry } from './grant.ts';

/**
 * How a waiter is notified of a grant by one server: `p` on a plain channel, `s` on a sharded one. In a
 * quorum these are `q` and `r`.
 */
export type EntryKind = 'p' | 's' | 'q' | 'r';

export function entryKind(sharded: boolean, quorum: boolean): EntryKind {
  if (quorum) return sharded ? 'r' : 'q';
  return sharded ? 's' : 'p';
}

/**
 * The entry as it is stored in the queue: `holderId leaseMs kind channel`; in the queue of a semaphore or a
 * read-write lock the kind comes after the request: `permits slots`, or the mode. An odd `leaseMs` marks one
 * that no message could reach when it joined: so a release can tell it from one whose process has died (see
 * lua/parts/lock/hand-off.lua).
 */
export function entryText(entry: QueueEntry, kind: EntryKind, wants = ''): string {
  const { holderId, leaseMs, channel, unsubscribed = false } = entry;
  const markedMs = (leaseMs % 2 === 1) === unsubscribed ? leaseMs : leaseMs + 1;
  return `${holderId} ${markedMs} ${wants}${kind} ${channel}`;
}

/** Holdfast sends no longer messages, so what is longer is not parsed. */
const MAX_MESSAGE_LENGTH = 8_200;

/** A grant that a hand-off sent to a waiter. */
export interface GrantMessage {
  readonly holderId: string;
  readonly fencingToken: number;
  /** The server's clock when the lease began, in µs. */
  readonly startedUs: number;
  /** 0 for an offer, which the waiter has to confirm: see `lua/parts/queue/offers.lua`. */
  readonly leaseMs: number;
  readonly slots?: readonly number[] | undefined;
}

/** What a process is told about one of its waiters. */
export type Message =
  | { readonly kind: 'grant'; readonly grant: GrantMessage }
  /** The waiter has to poll the server, whose reply says what has changed. */
  | { readonly kind: 'ask'; readonly holderId: string };

/** `undefined` for anything else that came over the channel. */
export function parseMessage(text: string): Message | undefined {
  if (text.length > MAX_MESSAGE_LENGTH) return undefined;
  const match = /^(\S+) (?:ask|(\d{1,16}) (\d{1,16}) (\d{1,17})(?: (\d+(?:,\d+)*))?)$/.exec(text);
  if (match === null) return undefined;
  const [, holderId = '', token, startedUs, leaseMs, slots] = match;
  if (token === undefined) return { kind: 'ask', holderId };
  const grant = {
    holderId,
    fencingToken: Number(token),
    startedUs: Number(startedUs),
    leaseMs: Number(leaseMs),
    slots: parseSlots(slots),
  };
  return { kind: 'grant', grant };
}

/** `3,4,7`; `undefined` when there are none. */
export function parseSlots(text: string | undefined): readonly number[] | undefined {
  return text === undefined || text === '' ? undefined : text.split(',').map(Number);
}
