/* IPC messages between the parent and its workers. */

export const ROLES = ['api', 'payments', 'nightly', 'reports', 'documents', 'leader'] as const;
export type Role = (typeof ROLES)[number];

/** How many processes of each role run at a time. */
export const PROCESS_COUNTS: Readonly<Record<Role, number>> = {
  api: 1,
  payments: 2,
  nightly: 3,
  reports: 2,
  documents: 2,
  leader: 2,
};

export const TTL_MS = 3_000;
export const DRAIN_MS = 5_000;
/** The bank's concurrency limit, which alternates between releases. */
export const bankLimit = (release: number): number => 2 + (release % 2);

export type Command =
  | { do: 'start'; sentinels: number[]; release: number }
  | { do: 'pay'; lease: string }
  /** The reply to a write. */
  | { do: 'hear'; write: number; isRefused: boolean }
  | { do: 'hurry'; on: boolean };

export type WorkerEvent =
  | { is: 'ready' }
  | { is: 'order'; lease: string }
  /** A critical section began, using `takes` out of a capacity of `most`. */
  | { is: 'began'; what: string; id: string; takes: number; most: number; waitedMs: number }
  | { is: 'ended'; id: string }
  | { is: 'write'; write: number; what: string; token: number }
  | { is: 'refused' }
  /** A duplicate delivery was skipped. */
  | { is: 'twice' }
  | { is: 'lost' }
  | { is: 'error'; code: string };

export type Report = WorkerEvent & { from: string; at: number };
