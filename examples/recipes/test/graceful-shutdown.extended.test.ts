import { once } from 'node:events';
import { Agent, createServer, get } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { closerOf } from '../src/graceful-shutdown.ts';
import { type Fleet, type Plan, SHORT_TTL, startFleet } from './harness/fleet.ts';
import { trafficDuring } from './harness/traffic.ts';

const CLEAN = { code: 0, signal: null };

async function startSale(fleet: Fleet, plan: Plan) {
  const [seller, next] = fleet.replicas;
  const sold = seller.call('sell', plan);
  await fleet.journal.started();
  return { seller, sold, next };
}

describe.concurrent('graceful shutdown', () => {
  it('completes every sale that has started during a rolling restart', async () => {
    await using fleet = await startFleet('graceful-shutdown');
    const replies = await trafficDuring(
      fleet,
      (replica) => replica.call('sell', { ms: 100 }),
      () => fleet.rollingRestart(),
    );
    const sold = replies.filter(({ error }) => !error);
    expect(sold.length).toBeGreaterThan(0);
    expect(fleet.journal.outcomes()).toEqual(sold.map(() => 'done'));
    expect(fleet.journal.peak()).toBe(1);
  });

  it('rejects a waiting caller, and exits without waiting for the holder', async () => {
    await using fleet = await startFleet('graceful-shutdown');
    const { next } = await startSale(fleet, { until: 'never' });
    const waiting = next.call('sell');
    await fleet.queued('till', 1);
    await next.terminate();
    expect(await waiting).toMatchObject({ error: { code: 'HOLDFAST_CLOSED' } });
    expect(await next.exited).toEqual(CLEAN);
  });

  it('serves an open request that is still waiting for its lock', async () => {
    await using fleet = await startFleet('graceful-shutdown');
    const { seller, next } = await startSale(fleet, { until: 'finish' });
    const response = next.call('request');
    await fleet.queued('till', 1);
    await next.terminate();
    seller.open('finish');
    expect(await response).toEqual({ value: 1 });
    expect(await next.exited).toEqual(CLEAN);
  });

  it('ends work that outlasts the grace period before the next holder starts', async () => {
    const constants = { 'graceful-shutdown': { GRACE_MS: 500 } };
    await using fleet = await startFleet('graceful-shutdown', { constants, options: SHORT_TTL });
    const { seller, next } = await startSale(fleet, { until: 'never', ignoresSignal: true });
    const sold = next.call('sell');
    await seller.terminate();
    expect(await seller.exited).toEqual({ code: 1, signal: null });
    expect(await sold).not.toHaveProperty('error');
    expect(fleet.journal.outcomes()).toEqual(['killed', 'done']);
    expect(fleet.journal.peak()).toBe(1);
  });

  it('exits at the second signal', async () => {
    await using fleet = await startFleet('graceful-shutdown');
    const { seller } = await startSale(fleet, { until: 'never' });
    await seller.terminate();
    process.kill(seller.worker.pid, 'SIGINT');
    expect(await seller.exited).toEqual({ code: 130, signal: null });
  });

  it.for(['READONLY', 'OOM', 'an outage'] as const)(
    'finishes the sale and exits during %s',
    async (fault) => {
      await using fleet = await startFleet('graceful-shutdown', { options: { ttlMs: 60_000 } });
      const { seller } = await startSale(fleet, { until: 'finish' });
      const heal = await fleet.fault(fault);
      await seller.terminate();
      seller.open('finish');
      expect(await seller.exited).toEqual(CLEAN);
      expect(fleet.journal.outcomes()).toEqual(['done']);
      await heal();
    },
  );
});

// Not concurrent, since it controls the clock.
it('tells busy and idle keep-alive clients to close, and resets none of them', async () => {
  const server = createServer(({ url }, response) => void (url === '/busy' || response.end()));
  server.keepAliveTimeout = 600_000;
  const close = closerOf(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const [busy, idle, silent] = [1, 2, 3].map(() => new Agent({ keepAlive: true }));
  const request = (agent: Agent | undefined, path = '/') =>
    new Promise((resolve) => {
      get({ host: '127.0.0.1', port, path, agent }, (response) =>
        response.resume().on('end', () => resolve(response.headers.connection)),
      ).on('error', (error: NodeJS.ErrnoException) => resolve(error.code));
    });
  expect([await request(idle), await request(silent)]).toEqual(['keep-alive', 'keep-alive']);
  const inProgress = request(busy, '/busy');
  const [, response] = await once(server, 'request');
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const closed = close();
  response.end();
  vi.advanceTimersByTime(999);
  expect(await Promise.all([inProgress, request(idle)])).toEqual(['close', 'close']);
  vi.advanceTimersByTime(1); // closes the connection of the silent client
  await closed;
  expect(await request(busy)).toBe('ECONNREFUSED');
});
