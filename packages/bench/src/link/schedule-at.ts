/** Runs functions at precise times, for the proxy. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { nowMs } from '../clock.ts';
import type { Alarm } from './timer-worker.ts';

/** In the order in which they are due. */
const queue: { readonly dueAt: number; readonly run: () => void }[] = [];
const latest = new Int32Array(new SharedArrayBuffer(4));
const timer = new Worker(new URL('./timer-worker.js', import.meta.url), { workerData: latest });
await once(timer, 'message');

function setAlarm(dueAt: number): void {
  const serial = Atomics.add(latest, 0, 1) + 1;
  Atomics.notify(latest, 0);
  timer.postMessage({ serial, dueAt } satisfies Alarm);
}

timer.on('message', () => {
  while (queue[0] !== undefined && queue[0].dueAt <= nowMs()) queue.shift()?.run();
  if (queue[0] !== undefined) setAlarm(queue[0].dueAt);
});

/** Functions with the same time run in the order of the calls. */
export function scheduleAt(dueAt: number, run: () => void): void {
  const index = queue.findLastIndex((other) => other.dueAt <= dueAt) + 1;
  queue.splice(index, 0, { dueAt, run });
  if (index === 0) setAlarm(dueAt);
}
