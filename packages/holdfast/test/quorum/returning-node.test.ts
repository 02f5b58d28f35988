import { expect, test } from 'vitest';
import {
  breakable,
  IOREDIS_OPTIONS,
  impatient,
  nodeRedisOptions,
  QUEUEING,
} from '../behaviour/support/outage.ts';
import { clients } from '../suites/clients.ts';
import { PATIENT } from '../suites/timeouts.ts';

const CONNECT = {
  'ioredis 6': QUEUEING['ioredis 6'],
  'node-redis 6': QUEUEING['node-redis 6'],
  'ioredis 6 without an offline queue': (port: number) =>
    clients['ioredis 6']({ port }, { ...IOREDIS_OPTIONS, enableOfflineQueue: false }),
  'node-redis 6 without an offline queue': (port: number) =>
    clients['node-redis 6']({ port }, { ...nodeRedisOptions(port), disableOfflineQueue: true }),
  'node-redis 3': (port: number) => clients['node-redis 3']({ port }),
};

test.each(Object.entries(CONNECT))(
  'with %s, a node that returns during a release does not hide that the lease was lost',
  async (_, connect) => {
    await using keeping = await breakable(connect);
    await using emptied = await breakable(connect);
    await using returning = await breakable(connect);
    await using holdfast = impatient([keeping.client, emptied.client, returning.client], PATIENT);
    await returning.disconnect();
    const lease = await holdfast.lock('a').acquire();
    await returning.server.command('SET', 'a', 'another holder');
    await emptied.server.command('DEL', 'a');
    const [outcome] = await Promise.all([lease.release(), returning.reconnect()]);
    expect(outcome).toBe('lost');
  },
);
