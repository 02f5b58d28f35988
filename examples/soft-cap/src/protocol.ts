/* IPC messages between the parent and its workers. Plain data only. */
import type { BaseReport } from '@holdfast/example-common';
import type { LeaseLostReason } from 'holdfast';

/** The one semaphore of this example: it limits concurrent database queries. */
export const CAP = { name: 'database', ttlMs: 5_000 };
export const TASKS = 6;
export const WORKERS = ['A', 'B', 'C', 'D'];

export type Command =
  | {
      do: 'open';
      url: string;
      /** Key prefix that isolates this run from other data on the server. */
      prefix: string;
      /** Address of the database. */
      database: string;
    }
  /** Changes the limit that the worker's code passes, as a deployment would. */
  | { do: 'configure'; limit: number }
  /** Starts `tasks` query loops. */
  | { do: 'work'; tasks: number }
  /** Finishes in-flight queries and stops. */
  | { do: 'stop' };

export type WorkerEvent =
  | { is: 'ready' }
  | { is: 'configured' }
  /** A lease ended while its query ran. */
  | { is: 'lost'; reason: LeaseLostReason }
  | { is: 'stopped'; queries: number };

export type Report = WorkerEvent & BaseReport;
