import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { PriceServer } from '../src/price-server.ts';

async function request(socket: Socket, method: string, token: number): Promise<void> {
  socket.write(
    `${method} /prices HTTP/1.1\r\nhost: localhost\r\nx-seat: 0\r\nx-seat-token: ${token}\r\n\r\n`,
  );
  await once(socket, 'data');
}

test.each([
  { title: 'is still connected is displaced', hangsUp: false },
  { title: 'has just hung up is not displaced', hangsUp: true },
])('a subscriber that $title by the next holder of its slot', async ({ hangsUp }) => {
  const server = await PriceServer.start();
  const port = Number(new URL(server.url).port);
  const [first, next] = [connect(port, '127.0.0.1'), connect(port, '127.0.0.1')];
  onTestFinished(() => {
    for (const socket of [first, next]) socket.destroy();
    server.close();
  });
  await request(first, 'GET', 1);
  await request(next, 'HEAD', 2);
  // The server sees both events in one turn of the event loop, as it does on a busy machine.
  if (hangsUp) first.destroy();
  await request(next, 'GET', 2);
  expect(server.monitor.all.map(({ displaced }) => displaced)).toEqual([!hangsUp, false]);
  expect(server.monitor.maxOpen).toBe(1);
});
