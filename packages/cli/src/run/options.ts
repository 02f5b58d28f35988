import type { ConnectionOptions } from '../connect/session.ts';

export interface RunOptions extends ConnectionOptions {
  readonly ttl: number;
  /** In ms; `Infinity` = forever; `false` = do not wait. */
  readonly wait: number | false;
  readonly isDefaultWait: boolean;
  /** Minimum time to hold the lock, in ms. */
  readonly atLeast?: number;
  /** Maximum time for the command to run, in ms. */
  readonly atMost?: number;
  readonly limit?: number;
  readonly permits?: number;
  readonly busyExit: number;
  /** The delay between SIGTERM and SIGKILL, in ms. */
  readonly killAfter: number;
  readonly shell?: true;
  readonly quiet?: true;
  readonly verbose?: true;
  readonly label?: string;
  /** Whether to start a guard, which terminates the command if this process is killed. */
  readonly guard: boolean;
}
