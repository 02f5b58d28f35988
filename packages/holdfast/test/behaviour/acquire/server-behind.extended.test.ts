/** Flow control with real clients. `simulation/flow-*.test.ts` have its rules. */
import { test } from 'vitest';
import { eventually, startServer } from '../../../../testkit/src/index.ts';
import { Holdfast } from '../../../src/index.ts';
import { clients } from '../../suites/clients.ts';

test.concurrent.for(['ioredis 5', 'node-redis 6'] as const)(
  'with %s, a frozen server brings one warning, and never hears of a caller that gives up meanwhile',
  async (kind, { expect, onTestFinished }) => {
    await using server = await startServer();
    const { client, end } = await clients[kind](server);
    onTestFinished(async () => void (await end()));
    await using holdfast = new Holdfast(client, { waitMs: 120_000, ttlMs: 120_000 });
    let warnings = 0;
    holdfast.on('warning', ({ code }) => code === 'HOLDFAST_SERVER_BEHIND' && warnings++);
    const calls: Promise<string>[] = [];
    const call = () => calls.push(holdfast.lock(`order:${calls.length}`).use(() => 'done'));
    await holdfast.lock('warm').use(() => {});
    server.stop();
    const arrivals = setInterval(call, 20);
    await eventually(() => warnings > 0).finally(() => clearInterval(arrivals));
    const impatient = holdfast.semaphore('impatient', { limit: 1 }).acquire({ waitMs: 100 });
    await expect(impatient).rejects.toMatchObject({ name: 'ConnectionError' });
    server.cont();
    expect(new Set(await Promise.all(calls))).toEqual(new Set(['done']));
    // A request would have stored the semaphore's limit.
    expect(await server.command('KEYS', '*impatient*')).toEqual([]);
    expect(warnings).toBe(1);
  },
);
