import { type IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Semaphore } from 'holdfast';
import { isUnavailable, useForRequest } from 'holdfast/http';
import type { WebSocket, WebSocketServer } from 'ws';

const PING_MS = 15_000;
const CLOSE_MS = 2_000; // how long a peer may take to confirm a close

/** Returns an `upgrade` listener. A socket holds a permit until it closes. */
export function seated(
  seatsOf: (request: IncomingMessage) => Semaphore | Promise<Semaphore>,
  wss: WebSocketServer,
  stopping?: AbortSignal,
) {
  wss.on('connection', dropWhenSilent);
  stopping?.addEventListener('abort', () => {
    for (const ws of wss.clients) {
      ws.close(1001); // "going away"
      setTimeout(() => ws.terminate(), CLOSE_MS).unref();
    }
  });
  return async (request: IncomingMessage, socket: Socket, head: Buffer) => {
    const response = new ServerResponse(request);
    const accept = () =>
      wss.handleUpgrade(request, socket, head, (ws) =>
        wss.emit('connection', ws, request),
      );
    try {
      // The response now ends when the socket closes, or the peer resets it.
      response.assignSocket(socket.on('error', () => {}));
      const seats = await seatsOf(request);
      await useForRequest(seats, response, accept, { signal: stopping });
    } catch (error) {
      if (error !== stopping?.reason) console.error(error);
      if (stopping?.aborted || isUnavailable(error))
        response.writeHead(503).end(() => socket.destroy());
      else socket.destroy();
    }
  };
}

function dropWhenSilent(ws: WebSocket) {
  const pings = setInterval(() => ws.ping(), PING_MS);
  const silence = setTimeout(() => ws.terminate(), 2 * PING_MS);
  ws.on('pong', () => silence.refresh()).on('error', console.error);
  ws.on('close', () => {
    clearInterval(pings);
    clearTimeout(silence);
  });
}
