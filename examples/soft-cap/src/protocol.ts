/* IPC messages between the parent and its workers. Plain data only. */
import type { BaseReport } from '@holdfast/example-common';
import type { LeaseLostReason } from 'holdfast';

/** The one semaphore of this example: it limits concurrent database queries. */
export const CAP = { name: 'database', ttlMs: 5_000 };
export const TASKS = 6;
/** What each worker process believes the limit to be. The last one was started with an old configuration. */
export const CONFIGURED: Readonly<Record<string, number>> = { A: 4, B: 4, C: 4, D: 8 };

export type Command =
  | {
      do: 'open';
      url: string;
      /** Key prefix that isolates this run from other data on the server. */
      prefix: string;
      limit: number;
      /** Address of the database. */
      database: string;
    }
  /** Starts `tasks` query loops. */
  | { do: 'work'; tasks: number }
  /** Finishes in-flight queries and stops. */
  | { do: 'stop' };

export type WorkerEvent =
  | { is: 'ready' }
  /** A `warning` event of the library. */
  | { is: 'warned'; code: string; message: string }
  /** A lease ended while its query ran. */
  | { is: 'lost'; reason: LeaseLostReason }
  | { is: 'stopped'; queries: number };

export type Report = WorkerEvent & BaseReport;
