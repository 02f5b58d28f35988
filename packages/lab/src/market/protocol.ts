/** The messages between the processes of the market. */
import type { Listing } from './data.ts';
import type { StrategyName } from './strategies/index.ts';

export type Role = 'lister' | 'buyer';

export interface Assignment {
  readonly port: number;
  readonly way: StrategyName;
  readonly role: Role;
  readonly id: string;
  /** For a lister: the number of its first item that is not on the market yet. */
  readonly firstItem: number;
}

export interface Go {
  readonly type: 'go';
  readonly warmUpMs: number;
  readonly runMs: number;
}

/** Everything that a worker has done, including the warm-up, for the final audit. */
export interface Journal {
  readonly id: string;
  readonly listed: readonly Listing[];
  readonly bought: readonly Listing[];
  /** The number up to which a lister has got items. */
  readonly delivered: number;
}

export interface Measured {
  readonly role: Role;
  readonly done: number;
  readonly waitsMs: readonly number[];
  readonly retries: number;
  readonly gone: number;
  readonly late: number;
  /** How many commands it has sent to the server, including the warm-up. */
  readonly commands: number;
  readonly operations: number;
  readonly cpuMs: number;
}

export interface Finished {
  readonly type: 'done';
  readonly journal: Journal;
  readonly measured: Measured;
}

export type FromWorker = { readonly type: 'ready' } | Finished;
