/**
 * A TCP proxy that delays what clients send. Replies and pub/sub messages all result from a request, so to
 * the clients this is the same as half the delay in each direction, and it needs half as many timers.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { Worker } from 'node:worker_threads';
import { cpuUs, nowMs } from '../clock.ts';
import { serve } from '../serve.ts';
import type { Job, Route } from './link.ts';

const queue: { readonly dueAt: number; readonly deliver: () => void }[] = [];
const timer = new Worker(new URL('./timer-worker.js', import.meta.url));
await once(timer, 'message');

timer.on('message', () => {
  while (queue[0] !== undefined && queue[0].dueAt <= nowMs()) queue.shift()?.deliver();
  if (queue[0] !== undefined) timer.postMessage(queue[0].dueAt);
});

function delay(ms: number, deliver: () => void): void {
  const dueAt = nowMs() + ms;
  if (queue.push({ dueAt, deliver }) === 1) timer.postMessage(dueAt);
}

/** Resolves with the port of the new route. */
async function listen({ port, delayMs }: Route): Promise<number> {
  const proxy = createServer({ noDelay: true }, (client) => {
    const server = connect({ host: '127.0.0.1', port, noDelay: true });
    client.on('data', (data) => delay(delayMs, () => server.write(data)));
    client.on('close', () => delay(delayMs, () => server.end())).on('error', () => {});
    server.on('error', () => client.destroy()).pipe(client);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  return (proxy.address() as AddressInfo).port;
}

serve(async ({ route }: Job) => (route === undefined ? cpuUs() : await listen(route)));
