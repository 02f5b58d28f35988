import { expect, test } from 'vitest';
import { breakable, impatient, QUEUEING } from '../behaviour/support/outage.ts';
import { PATIENT } from '../suites/timeouts.ts';

test.each(['ioredis 6', 'node-redis 5', 'node-redis 6'] as const)(
  'with %s, a node that returns during a release does not hide that the lease was lost',
  async (kind) => {
    await using keeping = await breakable(QUEUEING[kind]);
    await using emptied = await breakable(QUEUEING[kind]);
    await using returning = await breakable(QUEUEING[kind]);
    await using holdfast = impatient([keeping.client, emptied.client, returning.client], PATIENT);
    await returning.disconnect();
    const lease = await holdfast.lock('a').acquire();
    await returning.server.command('SET', 'a', 'another holder');
    await emptied.server.command('DEL', 'a');
    const [outcome] = await Promise.all([lease.release(), returning.reconnect()]);
    expect(outcome).toBe('lost');
  },
);
