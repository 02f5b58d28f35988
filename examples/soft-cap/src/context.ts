/* The context shared by all scenes. */
import type { Output, Reports, WorkerHandle } from '@holdfast/example-common';
import type { Semaphore } from 'holdfast';
import type { Monitor } from './monitor.ts';
import type { Command, Report } from './protocol.ts';
import type { Timeline } from './timeline.ts';

export interface SceneContext {
  readonly members: readonly WorkerHandle<Command, Report>[];
  readonly reports: Reports<Report>;
  readonly monitor: Monitor;
  /** The operator's handle, created without a limit. */
  readonly permits: Semaphore;
  readonly timeline: Timeline;
  /** The reports of leases that ended while a query ran. */
  readonly losses: readonly Report[];
  readonly output: Output;
}
