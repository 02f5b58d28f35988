/* The worker's side of `Member`. A separate entry point, so that workers do not load the parent's dependencies. */
import { machineNow } from './machine-clock.ts';

export { machineNow } from './machine-clock.ts';

/** Handles commands concurrently. A failure is reported to the parent, which aborts the run. */
export function followOrders<Order>(follow: (order: Order) => Promise<void>): void {
  process.on('message', (order: Order) => {
    follow(order).catch((error: Error) => tell({ is: 'failed', why: error.message }));
  });
  process.on('disconnect', () => process.exit());
  // Ctrl-C reaches every process of the terminal's group; the program alone decides how this one ends.
  process.on('SIGINT', () => {});
}

export function workerName(): string {
  return process.argv[2] ?? '';
}

export function tell<H extends { is: string }>(happening: H): void {
  process.send?.({ ...happening, from: workerName(), at: machineNow() });
}
