import { once } from 'node:events';
import { connect, Socket } from 'node:net';
import { expect, test } from 'vitest';
import { Lane } from '../src/proxy-lane.ts';
import { startServer } from '../src/start-server.ts';

test('closes the socket if a reset directly follows the end of the stream', async () => {
  await using server = await startServer();
  const [from, to] = [new Socket(), connect(server.port, '127.0.0.1')];
  await once(to, 'connect');
  new Lane(from, to, { gate: 'open', delayMs: 0, passedBytes: 0, droppedBytes: 0 });
  from.emit('end');
  from.emit('error', new Error('ECONNRESET'));
  await expect(once(to, 'close')).resolves.toEqual([false]);
});
