import { expect, test } from 'vitest';
import { startWorker } from '../../../../testkit/src/index.ts';

const SCRIPT = new URL('../programs/young-leases.mjs', import.meta.url);

test('an ended lease whose signal was read needs no full garbage collection', async () => {
  // Without the second flag, another thread would free the buffers later.
  const execArgv = ['--expose-gc', '--no-concurrent-array-buffer-sweeping'];
  await using worker = startWorker(SCRIPT, { execArgv });
  const { calls, left } = await worker.waitFor<{ calls: number; left: object }>(() => true, 60_000);
  expect(Object.keys(left)).toEqual(['lock', 'semaphore', 'all']);
  // V8's own caches keep an object now and then.
  for (const [kind, count] of Object.entries(left)) expect(count, kind).toBeLessThan(calls / 2);
});
