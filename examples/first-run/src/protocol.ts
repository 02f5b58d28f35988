/* IPC messages between the parent and its workers. Plain data only. */
import type { LeaseLostReason, ReleaseOutcome } from 'holdfast';

/** Each round of selling has a stock of its own. */
export type Round = 'without-lock' | 'with-lock';

export interface OpenCommand {
  do: 'open';
  name: string;
  url: string;
  /** Key prefix that isolates this run from other data on the server. */
  prefix: string;
}

export type Command =
  /** Sells until nothing is left. */
  | { do: 'sell'; round: Round }
  /** Holds the lock for `forMs`. */
  | { do: 'hold'; forMs: number }
  /** Writes under the lock, and blocks for `busyMs` between its last check and the write. */
  | { do: 'write'; busyMs: number };

export type WorkerEvent =
  | { is: 'ready' }
  | { is: 'waiting' }
  | { is: 'holds'; token: number; handedOff: boolean; leftMs: number }
  | { is: 'sold'; stockLeft: number }
  | { is: 'wrote'; token: number; accepted: boolean; highest: number; lost: LeaseLostReason | undefined }
  | { is: 'releases'; token: number }
  | { is: 'released'; outcome: ReleaseOutcome }
  | { is: 'done' };

/** `at` is `machineNow()` in the reporting process. */
export type Report = WorkerEvent & { from: string; at: number };
