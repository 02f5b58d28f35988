import { expect, test } from 'vitest';
import { startWorker } from '../../../../testkit/src/index.ts';

const SCRIPT = new URL('../programs/young-requests.mjs', import.meta.url);

test('a finished request needs no full garbage collection', async () => {
  // Without the second flag, another thread would free the buffers later.
  const execArgv = ['--expose-gc', '--no-concurrent-array-buffer-sweeping'];
  await using worker = startWorker(SCRIPT, { execArgv });
  const { calls, left } = await worker.waitFor<{ calls: number; left: object }>(() => true, 60_000);
  expect(Object.keys(left)).toHaveLength(9);
  // V8's own caches keep an object now and then.
  expect(Object.entries(left).filter(([, count]) => count >= calls / 2)).toEqual([]);
});
