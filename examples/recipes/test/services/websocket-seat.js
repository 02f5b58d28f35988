import { once } from 'node:events';
import { createServer } from 'node:http';
import { shutDownGracefully } from 'holdfast/shutdown';
import { WebSocketServer } from 'ws';
import { seated } from '../../src/on-demand/websocket-seat.js';

export default async ({ holdfast, stopping, work }) => {
  function seatsOf({ url }) {
    if (url === '/stranger') throw new Error('not logged in');
    return holdfast.semaphore(`seats:${url.slice(1)}`, { limit: 2, waitMs: 600_000 });
  }
  const wss = new WebSocketServer({ noServer: true }).on('connection', (ws, { url }) => {
    if (url === '/buggy') throw new TypeError('a bug in the handler');
    ws.on('close', () => holdfast.lock('presence').use(() => work('sign off')));
  });
  const server = createServer().on('upgrade', seated(seatsOf, wss, stopping));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  shutDownGracefully(holdfast, { server });
  return { port: () => server.address().port };
};
