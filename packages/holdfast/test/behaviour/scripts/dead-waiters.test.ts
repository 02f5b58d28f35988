import { expect, test } from 'vitest';
import { eventually, startServer } from '../../../../testkit/src/index.ts';
import type { Holdfast } from '../../../src/index.ts';
import { open } from '../support/instance.ts';

test.each([
  ['a lock', (one: Holdfast) => one.lock('job'), 'queue', '10000 p'],
  ['a semaphore', (one: Holdfast) => one.semaphore('job', { limit: 1 }), 'waiters', '10000 1 0 p'],
])('the release of %s reads the uptime once for all dead waiters', async (_, of, key, terms) => {
  await using server = await startServer();
  await using one = await open(server.port);
  const lease = await of(one.holdfast).acquire();
  const waiting = of(one.holdfast).acquire();
  const queue = await eventually(async () => String(await server.command('KEYS', `*:${key}:`)));
  const [, ticket] = (await server.command('ZRANGE', queue, 0, 0, 'WITHSCORES')) as string[];
  for (let i = 1; i <= 50; i++)
    await server.command('ZADD', queue, Number(ticket) - i, `dead${i} ${terms} gone`);
  await server.command('CONFIG', 'RESETSTAT');
  await lease.release();
  await waiting;
  expect(await server.command('INFO', 'commandstats')).toContain('cmdstat_info:calls=1,');
});

test('a new waiter drops the dead ones of a semaphore whose queue has stopped moving', async () => {
  await using server = await startServer();
  await using one = await open(server.port);
  const semaphore = one.holdfast.semaphore('job', { limit: 1 });
  const lease = await semaphore.acquire();
  await server.command('ZINCRBY', 'job', 2_000_000, '#last');
  const first = semaphore.use(() => {});
  await eventually(async () => String(await server.command('PUBSUB', 'CHANNELS')));
  const queue = await eventually(async () => String(await server.command('KEYS', '*:waiters:')));
  // Waiters from after the server's start get no grace.
  const [, ticket] = (await server.command('ZRANGE', queue, 0, 0, 'WITHSCORES')) as string[];
  for (let i = 1; i <= 50; i++)
    await server.command('ZADD', queue, Number(ticket) - i, `dead${i} 10000 1 0 p gone`);
  const second = semaphore.use(() => {});
  await eventually(async () => (await server.command('ZCARD', queue)) === 2);
  await Promise.all([lease.release(), first, second]);
});
