/** The prefix `app` with the name `n`, and the name `app:n` without one, are one Redis key. */
import { expect, test } from 'vitest';
import { eventually, startServer } from '../../../../testkit/src/index.ts';
import { open } from '../support/instance.ts';
import { paceClock } from '../support/paced-clock.ts';
import { queued } from '../support/server.ts';
import { took } from '../support/time.ts';

test('a waiter with another prefix for the same key is served soon after the release, with a warning', async () => {
  await using server = await startServer();
  paceClock(server);
  await using one = await open(server.port, { prefix: 'app' });
  await using other = await open(server.port);
  const warnings: string[] = [];
  for (const { holdfast } of [one, other]) holdfast.on('warning', ({ code }) => warnings.push(code));
  // Without a collision, no wait causes a warning.
  for (let i = 0; i < 3; i++) {
    const held = await other.holdfast.lock('app:n').acquire();
    const waiting = other.holdfast.lock('app:n').acquire();
    await queued(server, 'app:n', 1);
    await held.release();
    await (await waiting).release();
  }
  expect(warnings).toEqual([]);
  const held = await one.holdfast.lock('n', { ttlMs: 60_000 }).acquire();
  const waiting = other.holdfast.lock('app:n').acquire({ waitMs: 30_000 });
  await queued(server, 'app:n', 1);
  await eventually(() => warnings.length > 0);
  await held.release();
  const { ms, value } = await took(waiting);
  expect(ms).toBeLessThan(1_500);
  await value.release();
  expect(warnings).toEqual(['HOLDFAST_SHARED_KEY']);
});
