// websocket-seat.ts
import { type IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Lock, Semaphore } from 'holdfast';
import { useForRequest } from 'holdfast/http';
import { isUnavailable } from './unavailable.js';

interface WebSocketServer {
  handleUpgrade(request: IncomingMessage, socket: Socket, head: Buffer, done: (ws: unknown) => void): void;
  emit(event: 'connection', ws: unknown, request: IncomingMessage): unknown;
}

export function seated(seatsOf: (request: IncomingMessage) => Lock | Semaphore, wss: WebSocketServer) {
  return (request: IncomingMessage, socket: Socket, head: Buffer) => {
    const response = new ServerResponse(request);
    response.assignSocket(socket.on('error', () => {})); // the response now ends when the socket closes
    const accept = () =>
      wss.handleUpgrade(request, socket, head, (ws) => wss.emit('connection', ws, request));
    useForRequest(seatsOf(request), response, accept, { waitMs: 0 }).catch((error) => {
      if (isUnavailable(error)) response.writeHead(503).end(() => socket.destroy());
      else socket.destroy();
    });
  };
}
