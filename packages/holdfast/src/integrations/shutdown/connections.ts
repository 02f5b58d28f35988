/**
 * Closes an HTTP server without failing a request. Node's own `close()` resets connections that a client is
 * about to reuse, truncates responses that are still being flushed, and waits for unused connections.
 */
import { Server as HttpServer, type ServerResponse } from 'node:http';
import { Server as HttpsServer } from 'node:https';
import { Server, type Socket } from 'node:net';
import { shown } from '../../options/values.ts';
import { argumentError } from '../../util/argument-errors.ts';
import { afterPendingIo, pause } from '../../util/deadline.ts';

/**
 * How long a connection has to be idle before it is closed. A busy client sends its next request within this
 * time, and the response tells it to disconnect.
 */
const IDLE_MS = 1_000;
/**
 * The pause after the last connection has closed, if there may have been WebSockets. The close handler of a
 * WebSocket may await something else before it asks for a lock.
 */
const CLOSE_HANDLERS_MS = 1_000;

/** Node's own fields. Events cannot replace them: a listener for `upgrade` changes what the server does. */
interface HttpSocket extends Socket {
  /** Null after an upgrade. */
  readonly parser?: object | null;
  /** The current response, until it has been flushed. */
  readonly _httpMessage?: ServerResponse | null;
}

export class Connections {
  private readonly server: HttpServer;
  private readonly sockets = new Set<HttpSocket>();
  /** The TCP sockets of an HTTPS server, including those that have not completed a handshake. */
  private readonly transports = new Set<Socket>();

  constructor(server: unknown) {
    // Bun's version of node:http is not built on net.Server.
    if (!(server instanceof Server && (server instanceof HttpServer || server instanceof HttpsServer)))
      throw argumentError(
        `server: expected Node's HTTP or HTTPS server, got ${typeof server === 'function' ? 'a function' : shown(server)}; pass the result of app.listen() in Express and Koa, or app.server in Fastify. Close any other server, such as Bun's or one for HTTP/2, in beforeDrain`,
      );
    this.server = server;
    const accepted = server instanceof HttpsServer ? this.transports : this.sockets;
    this.server
      .on('connection', (socket) => track(accepted, socket))
      .on('secureConnection', (socket) => track(this.sockets, socket))
      // The server may have connections already.
      .prependListener('request', ({ socket }) => track(this.sockets, socket));
  }

  /** Stops listening, and resolves when every connection has closed. */
  async close(): Promise<void> {
    const { server, sockets } = this;
    const mayHaveWebSockets = sockets.size > 0 && server.listenerCount('upgrade') > 0;
    server.prependListener('request', (_, response) => disconnectAfter(response));
    for (const { _httpMessage } of sockets) if (_httpMessage) disconnectAfter(_httpMessage);
    // If the signal arrived during startup, the server may begin to listen only after this call.
    server.on('listening', () => afterPendingIo(() => server.close()));

    // A socket is closed if it is idle at two checks in a row, and has received nothing in between.
    let idle = this.idleSockets();
    const timer = setInterval(afterPendingIo, IDLE_MS, () => {
      const before = idle;
      idle = this.idleSockets();
      for (const [socket, bytesRead] of idle) if (before.get(socket) === bytesRead) socket.destroy();
      if ([...sockets].some(({ destroyed }) => !destroyed)) return;
      // What remains is in a TLS handshake, or has been idle since before this object existed.
      for (const socket of this.transports) socket.destroy();
      server.closeIdleConnections();
    });
    // The `close` of `net.Server` only stops listening, whereas the HTTP server's own also closes
    // connections.
    await new Promise((resolve) => Server.prototype.close.call(server, resolve));
    clearInterval(timer);
    // The server's close event precedes that of its last socket.
    await Promise.all([...sockets].map((socket) => new Promise((resolve) => socket.once('close', resolve))));
    if (mayHaveWebSockets) await pause(CLOSE_HANDLERS_MS);
  }

  /** The sockets that wait for a request, and how much each has received. */
  private idleSockets(): Map<Socket, number> {
    const idle = [...this.sockets].filter((socket) => socket.parser && !socket._httpMessage);
    return new Map(idle.map((socket) => [socket, socket.bytesRead]));
  }
}

function track(sockets: Set<Socket>, socket: Socket): void {
  if (sockets.has(socket) || socket.destroyed) return;
  sockets.add(socket);
  socket.once('close', () => sockets.delete(socket));
}

/** Tells the client to close its connection after this response, unless the headers have been sent. */
function disconnectAfter(response: ServerResponse): void {
  if (response.headersSent) return;
  const setHeader = response.setHeader.bind(response);
  setHeader('Connection', 'close');
  // Proxies and event streams often set `keep-alive` themselves, and a busy client would then never leave.
  const ownSetHeader: typeof setHeader = (name, value) =>
    setHeader(name, /^connection$/i.test(name) ? 'close' : value);
  response.setHeader = ownSetHeader;
}
