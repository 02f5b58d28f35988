import type { EventEmitter } from 'node:events';
import { type IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Lock, Semaphore } from 'holdfast';
import { isUnavailable, useForRequest } from 'holdfast/http';

const PING_MS = 15_000;
const CLOSE_MS = 2_000; // how long a peer may take to confirm a close

interface WebSocket extends EventEmitter {
  ping(): void;
  close(code: number): void;
  terminate(): void;
}
interface WebSocketServer extends EventEmitter {
  clients: Set<WebSocket>;
  handleUpgrade(
    request: IncomingMessage,
    socket: Socket,
    head: Buffer,
    done: (ws: WebSocket) => void,
  ): void;
}

/** Returns an `upgrade` listener. Each socket holds a permit until it closes. */
export function seated(
  seatsOf: (
    request: IncomingMessage,
  ) => Lock | Semaphore | Promise<Lock | Semaphore>,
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
      response.assignSocket(socket.on('error', () => {})); // the response now ends when the socket closes
      await useForRequest(await seatsOf(request), response, accept, {
        signal: stopping,
      });
    } catch (error) {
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
