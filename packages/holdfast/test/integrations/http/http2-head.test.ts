/** Over HTTP/2, the response to a HEAD accepts no data, and emits no event until it is ended. */
import { once } from 'node:events';
import { connect, createServer, type Http2ServerResponse } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { expect, it, onTestFinished } from 'vitest';
import { Holdfast, type Lock } from '../../../src/index.ts';
import { useForRequest, useForStream } from '../../../src/integrations/http/index.ts';

const file = () => Readable.from(['a', 'b', 'c']);

it.for<[string, (lock: Lock, response: Http2ServerResponse) => Promise<unknown>]>([
  ['useForRequest and pipe', (lock, to) => useForRequest(lock, to, () => file().pipe(to))],
  ['useForRequest and pipeline', (lock, to) => useForRequest(lock, to, () => pipeline(file(), to))],
  ['useForStream and pipe', async (lock, to) => (await useForStream(lock, file)).pipe(to)],
  ['useForStream and pipeline', async (lock, to) => pipeline(await useForStream(lock, file), to)],
  [
    'a pipe that begins after the answer',
    async (lock, to) => {
      const stream = await useForStream(lock, file);
      await once(to.writeHead(200).stream, 'close');
      stream.pipe(to);
    },
  ],
])('a HEAD frees the lock with %s', async ([, serve]) => {
  await using holdfast = Holdfast.inMemory({ ttlMs: 600_000, waitMs: 600_000 });
  const lock = holdfast.lock('file');
  const warnings: unknown[] = [];
  holdfast.on('warning', (warning) => warnings.push(warning));
  const server = createServer((_, response) => void serve(lock, response).catch(() => {}));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  onTestFinished(() => {
    client.destroy();
    server.close();
  });
  await once(client.request({ ':method': 'HEAD' }).resume(), 'close');
  expect(await lock.use(() => warnings)).toEqual([]);
});
