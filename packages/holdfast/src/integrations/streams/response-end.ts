/**
 * Detects and forces the end of an HTTP response, for the integrations that hold a lease until then. It hides
 * the differences between HTTP/1.1, HTTP/2 and Lambda adapters, which run a Node app on a fake socket.
 */
import type { ServerResponse } from 'node:http';
import type { Http2ServerResponse } from 'node:http2';
import type { Socket } from 'node:net';
import { onAbort } from '../../util/abort.ts';

export type NodeResponse = ServerResponse | Http2ServerResponse;

const SERVER_ERROR = 'HTTP/1.1 500 Internal Server Error\r\nConnection: close\r\nContent-Length: 0\r\n\r\n';

/**
 * A signal that aborts when the connection closes, so that all its pipelined requests need only one listener.
 */
const connections = new WeakMap<Socket, AbortSignal>();

/**
 * Calls `then`, perhaps twice, when the response is complete or its client has left. Any other writable
 * stream works too. Returns a function that cancels this.
 */
export function onResponseEnd(response: NodeResponse, then: () => void): () => void {
  const connection: Socket | undefined = response.req?.socket;
  if (response.writableEnded || isDisconnected(response)) {
    then();
    return () => {};
  }
  // Both events are needed: Lambda adapters emit only `finish`, and a disconnect emits only `close`.
  response.on('finish', then);
  response.on('close', then);
  // A pipelined response has no socket until it is next, and gets no event if the client leaves before that.
  const isQueued = response.socket === null && isReal(connection);
  const forget = onAbort(isQueued ? closeSignalOf(connection) : undefined, then);
  // Over HTTP/2, the response to a HEAD emits nothing before `end`, which a stalled `pipe` never calls.
  const stream =
    response.req?.method === 'HEAD' ? (response as Partial<Http2ServerResponse>).stream : undefined;
  const end = () => response.end();
  stream?.once('close', end);
  return () => {
    stream?.removeListener('close', end);
    response.removeListener('finish', then);
    response.removeListener('close', then);
    forget();
  };
}

export function isDisconnected(response: NodeResponse): boolean {
  return response.destroyed || response.req?.socket?.destroyed;
}

/**
 * Whether a response that has ended was cut short. Over HTTP/2, `writableEnded` alone does not tell, since a
 * listener on the request may have called `end` after the disconnect.
 */
export function isUnfinished(response: NodeResponse): boolean {
  return !response.writableEnded || (response as Partial<Http2ServerResponse>).stream?.aborted === true;
}

/**
 * For a response that has ended: whether its client has left, or its status may mean a timeout. That includes
 * 500, since a timeout middleware often leaves its answer to an error handler.
 */
export function hasGivenUp(response: NodeResponse): boolean {
  return isUnfinished(response) || response.statusCode === 408 || response.statusCode >= 500;
}

/**
 * Closes the connection, so that the client cannot take a part of the response for the whole. If nothing has
 * been sent, it answers 500 first, since a proxy takes a bare reset for a dead server. That answer bypasses
 * `response`, which would otherwise throw at a handler that still sets a header.
 */
export function cutOff(response: NodeResponse, reason: Error): void {
  const { socket } = response;
  const { stream } = response as Partial<Http2ServerResponse>;
  // The three cases are HTTP/1.1, HTTP/2 when it is too late for a 500, and HTTP/2 before the headers.
  if (stream?.respond === undefined) {
    // Node itself tests `_headerSent` before it answers a request timeout. `headersSent` would not do, since
    // it is also true for headers that are only buffered.
    const isSilent = Reflect.get(response, '_headerSent') === false && !Object(response.req).upgrade;
    if (isSilent && isReal(socket) && socket.writable) socket.write(SERVER_ERROR);
    response.destroy();
  } else if (stream.headersSent || stream.closed || stream.destroyed) {
    // Without an error, an HTTP/2 stream would seem to have ended normally.
    response.destroy(reason);
  } else {
    stream.respond({ ':status': 500 }, { endStream: true });
    // `response` reads `headersSent` from its stream, so this hides the 500 from it.
    Object.defineProperty(stream, 'headersSent', { value: false }).destroy();
  }
  // Destroying a fake socket does nothing, and the adapter would wait until the invocation times out.
  if (socket && !isReal(socket) && response.listenerCount('error') > 0) response.emit('error', reason);
}

/** Whether this is a socket of Node, rather than a Lambda adapter's fake. */
function isReal(socket: Socket | null | undefined): socket is Socket {
  return typeof socket?.once === 'function';
}

function closeSignalOf(connection: Socket): AbortSignal {
  const known = connections.get(connection);
  if (known !== undefined) return known;
  const closed = new AbortController();
  connection.once('close', () => closed.abort());
  connections.set(connection, closed.signal);
  return closed.signal;
}
