/** A call does no work for `maxWaiters` and `maxOutageMs` unless it has them, or has to wait. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { Backlogs } from '../../../src/acquire/backlog.ts';
import { Holdfast, QueueFullError } from '../../../src/index.ts';

function instance(): Holdfast {
  const holdfast = Holdfast.inMemory();
  onTestFinished(() => holdfast.close());
  return holdfast;
}

test('a free lock creates a backlog only for a call that has a limit', async () => {
  const holdfast = instance();
  using created = vi.spyOn(Backlogs.prototype, 'of');
  await holdfast.lock('till').use(() => {});
  await holdfast.semaphore('tills', { limit: 2 }).use(() => {});
  expect(created).not.toHaveBeenCalled();
  await holdfast.lock('till', { maxWaiters: 5 }).use(() => {});
  expect(created).toHaveBeenCalledOnce();
});

test('callers without maxWaiters count for one that has it, even if all begin in one tick', async () => {
  const holdfast = instance();
  const [holder, waiter] = [holdfast.lock('till').acquire(), holdfast.lock('till').acquire()];
  await expect(holdfast.lock('till', { maxWaiters: 1 }).acquire()).rejects.toBeInstanceOf(QueueFullError);
  await (await holder).release();
  await (await waiter).release();
});
