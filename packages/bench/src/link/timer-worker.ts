/**
 * A thread that replies at the time it is given. `setTimeout` counts whole milliseconds, and spinning would
 * take a core from the benchmark.
 */
import { parentPort, workerData } from 'node:worker_threads';
import { nowMs } from '../clock.ts';

export interface Alarm {
  readonly serial: number;
  readonly dueAt: number;
}

/** The serial number of the latest alarm. A new one cancels the wait for the one before. */
const latest = workerData as Int32Array;

parentPort?.on('message', ({ serial, dueAt }: Alarm) => {
  if (Atomics.wait(latest, 0, serial, dueAt - nowMs()) === 'timed-out') parentPort?.postMessage(0);
});
parentPort?.postMessage(0);
