/** The end of a response: on HTTP/1.1, on HTTP/2, and behind a Lambda adapter, which fakes the socket. */
import type { ServerResponse } from 'node:http';
import type { Http2ServerResponse } from 'node:http2';
import type { Socket } from 'node:net';
import { onAbort } from '../../util/abort.ts';

type NodeResponse = ServerResponse | Http2ServerResponse;

/** One listener for each connection, however many requests it has pipelined. */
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
  // Adapters emit only `finish`.
  response.once('finish', then);
  response.once('close', then);
  // A pipelined response has no socket until its turn, and gets no event if the client leaves before that.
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

/** Closes the connection, so that the client cannot take a part of the response for the whole. */
export function cutOff(response: NodeResponse, reason: Error): void {
  const { socket } = response;
  // Without an error, an HTTP/2 stream would seem to have ended normally.
  response.destroy('stream' in response ? reason : undefined);
  // Destroying a fake socket does nothing, and the adapter would wait until the invocation times out.
  if (socket && !isReal(socket) && response.listenerCount('error') > 0) response.emit('error', reason);
}

function isReal(socket: Socket | undefined): socket is Socket {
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
