import type { ConnectionOptions } from '../connect/session.ts';

export interface RunOptions extends ConnectionOptions {
  readonly ttl: number;
  /** In ms; `Infinity` = for ever; `false` = do not wait. */
  readonly wait: number | false;
  /** How long the lock stays taken at least, in ms, even if the command ends earlier. */
  readonly atLeast?: number;
  readonly limit?: number;
  readonly permits?: number;
  readonly busyExit: number;
  readonly killAfter: number;
  readonly shell?: true;
  readonly quiet?: true;
  readonly verbose?: true;
  readonly label?: string;
  /** Whether to start a guard, which ends the command if this process is killed. */
  readonly guard: boolean;
}
