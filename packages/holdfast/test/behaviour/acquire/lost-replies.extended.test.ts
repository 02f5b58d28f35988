import { test } from 'vitest';
import { eventually, startProxy, startServer } from '../../../../testkit/src/index.ts';
import { open } from '../support/instance.ts';

test.concurrent.for([600_000, Infinity])(
  'a caller with waitMs %d that gets no replies does not keep the lock alive with its retries',
  async (waitMs, { expect }) => {
    await using server = await startServer();
    await using proxy = await startProxy(server);
    await using other = await open(server.port);
    await using deaf = await open(proxy.port, { ttlMs: 2_000, commandTimeoutMs: 200, waitMs });
    const lock = deaf.holdfast.lock('job');
    await deaf.holdfast.lock('warm-up', { ttlMs: 600_000 }).acquire();

    proxy.silence('down');
    const acquiring = lock.acquire();
    acquiring.catch(() => {});
    await eventually(async () => (await server.command('EXISTS', 'job')) === 1);
    const token = await other.holdfast.lock('job', { waitMs: 25_000 }).use((lease) => lease.fencingToken);

    proxy.heal();
    expect((await acquiring).fencingToken).toBeGreaterThan(token);
  },
);
