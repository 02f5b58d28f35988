/** The drain of `HoldfastModule`, with a worker that uses `holdfast/bullmq`. */
import { expect, test } from 'vitest';
import { aborted } from '../../../../testkit/src/index.ts';
import { internalsOf } from '../../../src/holdfast-locks.ts';
import { Shutdown } from '../../../src/integrations/nestjs/shutdown.ts';
import { lockOf, startApp } from './app.ts';

test('it does not wait for the permits of a job that is parked after it has begun', async () => {
  await using app = await startApp();
  await app.outside.semaphore('total', { limit: 6 }).acquire(6);
  const fetched = Promise.withResolvers<void>();
  const { worker, holdfast } = await app.startWorker({
    async lockOf(job, instance) {
      fetched.resolve();
      await aborted(internalsOf(instance).context.session.closing);
      return lockOf(job, instance);
    },
  });
  await app.add(1, { name: 'acme', limit: 2, total: 6 });
  await fetched.promise;

  // This worker becomes idle only when the parked job has begun to wait.
  const slowWorker = Object.create(worker, {
    pause: { value: () => worker.pause().then(() => app.waiters(1, 'total', 'semaphore')) },
  });
  const shutdown = new Shutdown(holdfast, 3_600_000);
  let isDrained = false;
  void shutdown.drain([slowWorker]).then(() => (isDrained = true));
  await app.until('the end of the drain', () => isDrained);
  await shutdown.close();
  expect([app.runs, app.failures]).toEqual([[], []]);
});
