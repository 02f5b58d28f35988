import { expect, onTestFinished, test, vi } from 'vitest';
import { pause } from '../../src/util/deadline.ts';

test('a pause whose end has passed sets no negative timeout, of which Node warns', async () => {
  const spy = vi.spyOn(globalThis, 'setTimeout');
  onTestFinished(() => spy.mockRestore());
  const paused = pause(-350);
  expect(spy).toHaveBeenLastCalledWith(expect.any(Function), 0);
  await paused;
});
