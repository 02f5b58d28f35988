/**
 * An API that limits each account's calls at a time and in a window, and answers 403 to a call that
 * breaks a limit. It dates a call by its header `sent`, since a busy machine can delay it by any time.
 */
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';

interface Call {
  account: string;
  sentMs: number;
  response: ServerResponse;
}

/** The machine's monotonic clock, which all processes share. */
export const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;

/** `answer` gets each call that keeps the limits. */
export async function startApi(
  windowMs: number,
  answer: (call: Call, n: number) => unknown,
  { atOnce, perWindow } = { atOnce: 5, perWindow: 10 },
) {
  const calls: Call[] = [];
  const server = createServer(({ headers }, response) => {
    const call = { account: String(headers.account), sentMs: Number(headers.sent) / 1e6, response };
    calls.push(call);
    const own = calls.filter(({ account }) => account === call.account);
    const times = own.map(({ sentMs }) => sentMs).sort((a, b) => a - b);
    if (own.filter(({ response }) => !response.writableEnded && !response.destroyed).length > atOnce)
      response.writeHead(403).end('too many at once');
    else if (times.some((ms, i) => (times[i + perWindow] ?? Infinity) - ms < windowMs))
      response.writeHead(403).end('too fast');
    else answer(call, calls.length);
  });
  server.keepAliveTimeout = 600_000;
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return { calls, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/` };
}
