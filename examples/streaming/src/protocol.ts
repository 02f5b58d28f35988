/* IPC messages between the parent and its workers. Plain data only. */
import type { BaseReport } from '@holdfast/example-common';
import type { LeaseLostReason } from 'holdfast';

/** The one semaphore of this example: how many may be connected to the stream at once. */
export const SEATS = { name: 'stream:prices', limit: 4 };
/** Subscriber processes, in the order in which they request a slot. */
export const NAMES = ['A', 'B', 'C', 'D', 'E', 'F', 'G'];

export type Command =
  | {
      do: 'open';
      /** The URL of Redis or of the proxy in front of it. */
      url: string;
      /** The name in the server's certificate, where the address is the proxy's. */
      servername: string | undefined;
      ttlMs: number;
      /** Key prefix that isolates this run from other data on the server. */
      prefix: string;
      /** The URL of the price stream. */
      stream: string;
    }
  /** Takes a slot, waiting for it if need be, and listens until it leaves or loses the slot. */
  | { do: 'subscribe' }
  /** Ends the connection, then releases the slot. */
  | { do: 'leave' };

/** Statistics of one subscription. */
export interface StreamStats {
  token: number;
  renewals: number;
  events: number;
  /** Events that are missing between the first and the last. */
  missed: number;
}

export type WorkerEvent =
  /** Its program is loaded. */
  | { is: 'started' }
  | { is: 'ready' }
  | { is: 'seated'; seat: number; token: number; handedOff: boolean; waitedMs: number }
  /** The server has accepted the connection. */
  | { is: 'listening' }
  /** `lease.signal` aborted. `endsAt`: when the validity ends, by what the lease said at its last renewal. */
  | { is: 'told'; reason: LeaseLostReason | undefined; endsAt: number }
  /** The connection is closed, the slot not yet released. */
  | ({ is: 'closed' } & StreamStats)
  | { is: 'done' };

export type Report = WorkerEvent & BaseReport;
