/**
 * A TCP proxy that adds latency. A fixed delay applies only to what clients send. Replies and pub/sub messages
 * all result from a request, so to the clients this is the same as half the delay in each direction, and it
 * needs half as many timers.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { cpuUs, nowMs } from '../clock.ts';
import { serve } from '../serve.ts';
import type { Job, Route, UnevenDelay } from './link.ts';
import { scheduleAt } from './schedule-at.ts';

/** Like TCP, it keeps the order: a chunk with a short delay waits for the one before it. */
function relay(from: Socket, to: Socket, { minMs, maxMs }: UnevenDelay): void {
  let dueAt = 0;
  const later = (deliver: () => void): void => {
    dueAt = Math.max(dueAt, nowMs() + minMs + Math.random() * (maxMs - minMs));
    scheduleAt(dueAt, deliver);
  };
  from.on('data', (data) => later(() => to.write(data)));
  from.on('close', () => later(() => to.end()));
}

/** Resolves with the port of the new route. */
async function listen({ port, delay }: Route): Promise<number> {
  const proxy = createServer({ noDelay: true }, (client) => {
    const server = connect({ host: '127.0.0.1', port, noDelay: true });
    client.on('error', () => {});
    server.on('error', () => client.destroy());
    if (typeof delay === 'number') {
      relay(client, server, { minMs: delay, maxMs: delay });
      server.pipe(client);
    } else {
      relay(client, server, delay);
      relay(server, client, delay);
    }
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  return (proxy.address() as AddressInfo).port;
}

serve(async ({ route }: Job) => (route === undefined ? cpuUs() : await listen(route)));
