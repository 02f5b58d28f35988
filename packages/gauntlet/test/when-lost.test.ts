import { expect, test } from 'vitest';
import { whenLost } from '../src/worker/when-lost.ts';

test('reports a loss once, even if it precedes the listener', () => {
  const controller = new AbortController();
  let noted = 0;
  whenLost(controller.signal, () => noted++);
  expect(noted).toBe(0);
  controller.abort();
  whenLost(controller.signal, () => noted++);
  expect(noted).toBe(2);
});
