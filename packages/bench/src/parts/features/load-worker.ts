/** Sends HTTP requests over keep-alive connections. Each connection sends its next one when it has a reply. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { assignment, serve } from '../../serve.ts';
import { times } from './sides.ts';

export interface Assignment {
  readonly port: number;
  readonly connections: number;
}

export interface Job {
  readonly requests: number;
}

const REQUEST = Buffer.from('GET /orders/1 HTTP/1.1\r\nHost: localhost\r\n\r\n');

// An HTTP client would take longer than the route, so fewer requests would arrive together.
async function request(socket: Socket): Promise<void> {
  socket.write(REQUEST);
  const reply = String((await once(socket, 'data'))[0]);
  if (!reply.startsWith('HTTP/1.1 200') || !reply.endsWith('ok'))
    throw new Error(`the route replied ${reply}`);
}

const { port, connections } = assignment<Assignment>();
const sockets = times(connections, () => connect(port, '127.0.0.1').setNoDelay());
await Promise.all(sockets.map((socket) => once(socket, 'connect')));

serve(async ({ requests }: Job): Promise<void> => {
  let left = requests;
  const keepBusy = async (socket: Socket): Promise<void> => {
    while (left-- > 0) await request(socket);
  };
  await Promise.all(sockets.map(keepBusy));
});
