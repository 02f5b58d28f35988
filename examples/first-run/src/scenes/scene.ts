import type { Reports, Story } from '@holdfast/example-common';
import type { Board } from '../board.ts';
import type { Worker } from '../crew.ts';
import type { Order, Report } from '../protocol.ts';
import type { Shop } from '../shop.ts';

/** The context shared by all scenes. */
export interface Stage {
  readonly workers: readonly Worker[];
  readonly reports: Reports<Report>;
  readonly shop: Shop;
  readonly board: Board;
  readonly view: Story;
}

export const STOCK = 200;
export const PRICE = 40;
export const CURRENCY = 'euros';

/** Sends the command to all workers and waits for them to finish. */
export async function allDo(stage: Stage, workers: readonly Worker[], order: Order): Promise<void> {
  const done = workers.map(({ name }) => stage.reports.until('done', name));
  for (const worker of workers) worker.send(order);
  await Promise.all(done);
}
