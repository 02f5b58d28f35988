/* IPC messages between the parent and its workers. Plain data only. */

export interface OpenCommand {
  do: 'open';
  name: string;
  url: string;
  /** Key prefix that isolates this run from other data on the server. */
  prefix: string;
  marketplacePort: number;
}

export type Command =
  | OpenCommand
  /** Starts calling the API; with `guarded`, under the account's semaphore. */
  | { do: 'work'; guarded: boolean }
  /** Each task finishes its call. */
  | { do: 'rest' };

/** One process's statistics, from `work` to `rest`. */
export interface Tally {
  /** The latency of each failed `tryAcquire`. */
  busyMs: number[];
  /** Leases that ended before their call did. */
  lost: number;
}

export type Report = { is: 'ready' } | { is: 'rested'; tally: Tally } | { is: 'failed'; why: string };
