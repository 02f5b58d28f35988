import type { Output, Reports } from '@holdfast/example-common';
import type { Board } from '../board.ts';
import type { Command, Report } from '../protocol.ts';
import type { Shop } from '../shop.ts';
import type { Worker } from '../workers.ts';

/** The context shared by all scenes. */
export interface SceneContext {
  readonly workers: readonly Worker[];
  readonly reports: Reports<Report>;
  readonly shop: Shop;
  readonly board: Board;
  readonly view: Output;
}

export const STOCK = 200;
export const PRICE = 40;
export const CURRENCY = 'euros';

/** Sends the command to all workers and waits for them to finish. */
export async function runOnAll(
  context: SceneContext,
  workers: readonly Worker[],
  command: Command,
): Promise<void> {
  const done = workers.map(({ name }) => context.reports.until('done', name));
  for (const worker of workers) worker.send(command);
  await Promise.all(done);
}
