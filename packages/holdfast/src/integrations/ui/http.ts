/** Connects `respond` to the two interfaces of HTTP servers: that of `node:http`, and `Request` and `Response`. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { HttpRequest } from './access.ts';
import type { HttpResponse } from './respond.ts';

/** A connection that has this many unread bytes is closed. The dashboard connects again. */
const MAX_BUFFERED_BYTES = 32 * 1024 * 1024;

export function fromNode({ method = 'GET', url = '/', headers }: IncomingMessage): HttpRequest {
  const header = (name: string) => {
    const value = headers[name];
    return Array.isArray(value) ? value[0] : value;
  };
  return parseRequest(method, url, header);
}

export function fromFetch({ method, url, headers }: Request): HttpRequest {
  const { host, pathname, search } = new URL(url);
  // Some frameworks do not pass the Host header on.
  const header = (name: string) => headers.get(name) ?? (name === 'host' ? host : undefined);
  return parseRequest(method, pathname + search, header);
}

function parseRequest(method: string, url: string, header: HttpRequest['header']): HttpRequest {
  const [path = '', ...query] = url.split('?');
  return { method, path, query: new URLSearchParams(query.join('?')), header };
}

export function toNode(
  { status, headers, body }: HttpResponse,
  request: IncomingMessage,
  response: ServerResponse,
): void {
  response.writeHead(status, headers);
  if (typeof body === 'string') {
    response.end(request.method === 'HEAD' ? '' : body);
    return;
  }
  response.flushHeaders();
  const end = body((text) => {
    if (response.writableLength > MAX_BUFFERED_BYTES) response.destroy();
    else response.write(text);
  });
  response.on('close', end);
  response.on('error', () => {});
}

export function toFetch({ status, headers, body }: HttpResponse, request: Request): Response {
  if (typeof body === 'string')
    return new Response(request.method === 'HEAD' ? null : body, { status, headers });
  let end = () => {};
  const encoder = new TextEncoder();
  const stream = new ReadableStream<Uint8Array>({
    start(controller) {
      let over = false;
      const stop = body((text) => {
        if (!over) controller.enqueue(encoder.encode(text));
      });
      end = () => {
        over = true;
        stop();
      };
      request.signal.addEventListener('abort', () => end(), { once: true });
    },
    cancel: () => end(),
  });
  return new Response(stream, { status, headers });
}
