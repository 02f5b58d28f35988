import { setMaxListeners } from 'node:events';
import type { Server as HttpServer, ServerResponse } from 'node:http';
import { Server } from 'node:net';
import type { Holdfast } from 'holdfast';
import type { Redis } from 'ioredis';

const GRACE_MS = 25_000; // below your platform's grace period, which is 30 s in Kubernetes

/**
 * Lets running work finish after SIGTERM or Ctrl-C. Returns a signal that aborts when the shutdown begins.
 */
export function shutDownGracefully(
  holdfast: Holdfast,
  redis: Redis,
  finishRequests?: () => Promise<unknown>, // for an HTTP server: closerOf(server)
) {
  const stopping = new AbortController();
  setMaxListeners(0, stopping.signal); // any number of calls may wait on it
  async function stop() {
    if (stopping.signal.aborted) process.exit(130); // a second Ctrl-C exits immediately
    stopping.abort();
    // Exit before the drain ends, so that unfinished work never runs on without its lock.
    setTimeout(() => process.exit(1), GRACE_MS).unref();
    await finishRequests?.().catch(console.error);
    await holdfast.close({ drainMs: GRACE_MS + 1_000 });
    redis.disconnect(); // quit() would wait for a server that may be down
  }
  process.on('SIGTERM', stop).on('SIGINT', stop);
  return stopping.signal;
}

/**
 * Call it when you create the server. Returns a function that resolves when the open requests have finished.
 * With `server.close()` alone, busy keep-alive clients would keep sending requests, or be cut off.
 */
export function closerOf(server: HttpServer) {
  const open = new Set<ServerResponse>();
  let isClosing = false;
  server.prependListener('request', (_, response) => {
    if (isClosing) response.setHeader('Connection', 'close');
    open.add(response.on('close', () => open.delete(response)));
  });
  return async () => {
    isClosing = true;
    for (const response of open)
      if (!response.headersSent) response.setHeader('Connection', 'close');
    // A client may be about to reuse an idle connection, which `server.close()` would end at once.
    const timer = setInterval(() => server.closeIdleConnections(), 1_000);
    await new Promise((resolve) =>
      Server.prototype.close.call(server, resolve),
    );
    clearInterval(timer);
  };
}
