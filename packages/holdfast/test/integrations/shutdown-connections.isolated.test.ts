import { once } from 'node:events';
import { Agent, createServer, get } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Connections } from '../../src/integrations/shutdown/connections.ts';

it('tells busy and idle keep-alive clients to close, and resets none of them', async () => {
  const server = createServer(({ url }, response) => void (url === '/busy' || response.end()));
  server.keepAliveTimeout = 600_000;
  const connections = new Connections(server);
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
  const closed = connections.close();
  response.end();
  vi.advanceTimersByTime(999);
  expect(await Promise.all([inProgress, request(idle)])).toEqual(['close', 'close']);
  vi.advanceTimersByTime(1); // closes the connection of the silent client
  await closed;
  expect(await request(busy)).toBe('ECONNREFUSED');
});
