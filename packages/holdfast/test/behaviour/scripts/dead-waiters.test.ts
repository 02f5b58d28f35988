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
