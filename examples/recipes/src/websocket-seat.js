// websocket-seat.js
import { ServerResponse } from 'node:http';
import { useForRequest } from 'holdfast/http';
import { isUnavailable } from './unavailable.js';

export const seated = (seatsOf, wss) => (request, socket, head) => {
  const response = new ServerResponse(request);
  response.assignSocket(socket.on('error', () => {})); // the response now ends when the socket closes
  const accept = () => wss.handleUpgrade(request, socket, head, (ws) => wss.emit('connection', ws, request));
  useForRequest(seatsOf(request), response, accept, { waitMs: 0 }).catch((error) => {
    if (isUnavailable(error)) response.writeHead(503).end(() => socket.destroy());
    else socket.destroy();
  });
};
