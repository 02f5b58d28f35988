/**
 * Writes the history of a worker: each event at the moment when the worker learns of it. It also records
 * unhandled errors, and the times in which the process did not run, because it was stopped, its event loop
 * was blocked, or the machine was overloaded. The checks do not count those times.
 */
import { openHistory } from '@holdfast/testkit';

const TICK_MS = 10;
const TICKS_PER_HEARTBEAT = 10;
export const HEARTBEAT_MS = TICK_MS * TICKS_PER_HEARTBEAT;
/** If a timer is later than this, the process did not run. */
const LATE_MS = 15;

interface Fields {
  [field: string]: unknown;
}

export type Record = (type: string, fields?: Fields) => void;

interface Watcher {
  /**
   * Called at each tick with the time for which the process has run since the last one. An interval in which
   * it did not run counts as one tick.
   */
  onTick(ranMs: number): void;
  /** True once the worker has started. Before that, an unhandled error ends the process. */
  started(): boolean;
}

export function journal(file: string, { onTick, started }: Watcher): Record {
  const history = openHistory(file);
  const record: Record = (type, fields = {}) => history.record({ type, pid: process.pid, ...fields });
  const fault = (what: string) => (error: unknown) => {
    const text = `${what}: ${error instanceof Error ? error.stack : String(error)}`;
    record('fault', { what: text });
    if (started()) return;
    console.error(text);
    process.exit(1);
  };
  process.on('unhandledRejection', fault('unhandled rejection'));
  process.on('uncaughtException', fault('uncaught exception'));
  process.on('warning', fault('process warning'));
  watchTime(record, onTick);
  return record;
}

function watchTime(record: Record, onTick: (ranMs: number) => void): void {
  let last = process.hrtime.bigint();
  let ticks = 0;
  setInterval(() => {
    const now = process.hrtime.bigint();
    const gapMs = Number(now - last) / 1e6;
    if (gapMs > TICK_MS + LATE_MS) record('late', { from: last, ms: gapMs });
    if (++ticks % TICKS_PER_HEARTBEAT === 0) record('running', { t: now });
    onTick(Math.min(gapMs, TICK_MS));
    last = now;
  }, TICK_MS).unref();
}
