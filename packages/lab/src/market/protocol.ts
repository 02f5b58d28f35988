/** The messages between the processes of the market. */
import type { Listing } from './data.ts';
import type { StrategyName } from './strategies/index.ts';

export type Role = 'lister' | 'buyer';

export interface Assignment {
  readonly way: StrategyName;
  readonly role: Role;
}

export interface Go {
  readonly port: number;
  /** The traders that take part. */
  readonly ids: readonly string[];
  /** For a lister: the number of its first item that is not on the market yet. */
  readonly firstItem: number;
  /** The time before counting starts. */
  readonly leadMs: number;
  readonly runMs: number;
}

/** Everything that a trader has done, also before counting started, for the final audit. */
export interface Journal {
  readonly id: string;
  readonly listed: readonly Listing[];
  readonly bought: readonly Listing[];
  /** The number up to which a lister has got items. */
  readonly delivered: number;
}

/** Of one trader. */
export interface Measured {
  readonly role: Role;
  readonly done: number;
  readonly waitsMs: readonly number[];
  readonly retries: number;
  readonly gone: number;
  readonly late: number;
  /** All of its operations, also those that did not count. */
  readonly operations: number;
}

/** Of one process. */
export interface Finished {
  readonly type: 'done';
  readonly journals: readonly Journal[];
  readonly measured: readonly Measured[];
  /** The commands that it has sent and the CPU time that it has used, for all `operations`. */
  readonly commands: number;
  readonly cpuMs: number;
}

export type FromWorker = { readonly type: 'ready' } | Finished;
