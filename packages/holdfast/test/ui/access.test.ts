/** Who may look at the page of `holdfast/ui`, and who may release a lock with it: asked over HTTP, as browsers and others do. */
import { createServer, type IncomingMessage, request, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Redis } from 'ioredis';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { eventually, type RedisProcess, startServer } from '../../../testkit/src/index.ts';
import { Holdfast } from '../../src/index.ts';
import { type Dashboard, type DashboardOptions, dashboard } from '../../src/integrations/ui/index.ts';

let redisServer: RedisProcess;
let redis: Redis;
let holdfast: Holdfast;
beforeAll(async () => {
  redisServer = await startServer();
  redis = new Redis(redisServer.url);
  holdfast = new Holdfast(redis, { label: 'worker' });
});
afterAll(async () => {
  await holdfast?.close();
  redis?.disconnect();
  await redisServer?.shutdown();
});

const opened: { readonly page: Dashboard; readonly server: Server }[] = [];
afterEach(async () => {
  for (const { page, server } of opened.splice(0)) {
    server.close();
    server.closeAllConnections();
    await page.close();
  }
});

async function open(options?: DashboardOptions): Promise<{ port: number; page: Dashboard }> {
  const page = dashboard(redis, options);
  const server = createServer(page.handler);
  opened.push({ page, server });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return { port: (server.address() as AddressInfo).port, page };
}

interface Said {
  readonly status: number;
  readonly text: string;
  readonly headers: IncomingMessage['headers'];
}

/** Of a stream the first event. */
function ask(
  port: number,
  path: string,
  headers: Record<string, string> = {},
  method = 'GET',
): Promise<Said> {
  return new Promise((resolve, reject) => {
    const asked = request({ host: '127.0.0.1', port, path, headers, method }, (response) => {
      let text = '';
      const said = () => resolve({ status: response.statusCode ?? 0, text, headers: response.headers });
      response.setEncoding('utf8').on('end', said);
      response.on('data', (chunk: string) => {
        text += chunk;
        if (!/text\/event-stream/.test(String(response.headers['content-type'])) || !text.includes('\n\n'))
          return;
        said();
        asked.destroy();
      });
    });
    asked.on('error', reject).end();
  });
}

test('a name of somebody else that leads to us (DNS rebinding) gets nothing', async () => {
  const { port } = await open();
  for (const path of ['/', '/events', '/release?name=a&fencingToken=1'])
    expect((await ask(port, path, { host: `evil.test:${port}` })).status).toBe(421);
  expect((await ask(port, '/')).status).toBe(200);
  const named = await open({ hosts: ['Admin.example.com'] });
  expect((await ask(named.port, '/locks', { host: 'admin.example.com' })).status).toBe(200);
  const refused = await ask(named.port, '/locks');
  expect(refused.text).toContain('hosts');
});

test('the page runs its own script and no other, and is no frame of another page', async () => {
  const { port } = await open();
  const { headers, text } = await ask(port, '/');
  expect(headers['content-security-policy']).toMatch(
    /^default-src 'none'; script-src 'sha256-\S+'; style-src 'sha256-\S+'; connect-src 'self'; .*frame-ancestors 'none'$/,
  );
  expect(text).not.toMatch(/https?:\/\/(?!www\.w3\.org)/);
  expect(headers['referrer-policy']).toBe('no-referrer');
});

test('where the token is for everything nothing is told without it, and it does not stand in the page', async () => {
  const { port, page } = await open({ tokenFor: 'everything', release: true });
  await using _lease = await holdfast.lock('secret name').acquire();
  expect((await ask(port, '/')).text).not.toContain(page.token);
  for (const token of ['', 'x'.repeat(page.token.length), `${page.token}x`])
    for (const path of ['/events', '/events?name=secret%20name', '/events?waits'])
      expect(await ask(port, path, { 'x-holdfast-token': token })).toMatchObject({
        status: 401,
        text: expect.not.stringContaining('secret name'),
      });
  const { text } = await ask(port, '/events?name=secret%20name', { 'x-holdfast-token': page.token });
  expect(text).toContain('"label":"worker"');
});

test('a release needs the option, a POST, our own page, the token, and the lease that was shown', async () => {
  const lease = await holdfast.lock('deploy', { ttlMs: 60_000 }).acquire();
  const path = `/release?name=deploy&fencingToken=${lease.fencingToken}`;
  const told = { 'x-holdfast-token': 'a'.repeat(20) };
  const readOnly = await open({ token: 'a'.repeat(20) });
  const own = (port: number) => ({ ...told, origin: `http://127.0.0.1:${port}` });
  expect((await ask(readOnly.port, path, own(readOnly.port), 'POST')).status).toBe(403);
  const { port } = await open({ release: true, token: 'a'.repeat(20), by: () => 'alice' });
  const tries: [Record<string, string>, string, number][] = [
    [own(port), 'GET', 405],
    [told, 'POST', 403],
    [{ ...told, origin: 'http://evil.test' }, 'POST', 403],
    [{ ...told, origin: 'null' }, 'POST', 403],
    [{ origin: `http://127.0.0.1:${port}` }, 'POST', 401],
  ];
  for (const [headers, method, status] of tries)
    expect((await ask(port, path, headers, method)).status, JSON.stringify(headers)).toBe(status);
  const other = await ask(
    port,
    `/release?name=deploy&fencingToken=${lease.fencingToken - 1}`,
    own(port),
    'POST',
  );
  expect(JSON.parse(other.text)).toEqual({ outcome: 'lost' });
  expect((await holdfast.inspect('deploy')).fencingToken).toBe(lease.fencingToken);
  expect(JSON.parse((await ask(port, path, own(port), 'POST')).text)).toEqual({ outcome: 'released' });
  expect((await holdfast.inspect('deploy')).state).toBe('free');
  const { text } = await ask(port, '/events?name=deploy', told);
  expect(text).toMatch(/"trace":\[\{.*"outcome":"released".*"by":"alice, by the page of/);
});

test('no holderId leaves the server, whatever is asked', async () => {
  const { port } = await open({ always: true });
  await using lock = await holdfast.lock('order').acquire();
  await using seats = await holdfast.semaphore('seats', { limit: 3 }).acquire();
  const giveUp = new AbortController();
  const waiting = holdfast
    .lock('order')
    .acquire({ signal: giveUp.signal })
    .catch(() => {});
  await eventually(async () => (await holdfast.inspect('order')).queueLength === 1);
  const all = await Promise.all(
    ['/', '/events', '/events?name=order', '/events?name=seats', '/events?waits'].map((path) =>
      ask(port, path),
    ),
  );
  for (const { text } of all) {
    expect(text).not.toContain('hf1-');
    for (const { holderId } of [lock, seats]) expect(text).not.toContain(holderId.slice(4, 26));
  }
  giveUp.abort();
  await waiting;
});

test('as a route handler with Request and Response: the page, a stream that ends with its reader, a release', async () => {
  const { page } = await open({ release: true, hosts: ['app.example.com'] });
  const url = 'https://app.example.com/admin/locks';
  const answer = await page.fetch(new Request(url));
  expect([answer.status, answer.headers.get('content-type')]).toEqual([200, 'text/html; charset=utf-8']);
  const stream = await page.fetch(new Request(`${url}/events`));
  // Next, and Express with compression(), would hold the events back to make them smaller.
  expect(stream.headers.get('cache-control')).toContain('no-transform');
  const reader = stream.body?.getReader();
  expect(new TextDecoder().decode((await reader?.read())?.value)).toMatch(/^event: change\ndata: \{/);
  await reader?.cancel();
  const lease = await holdfast.lock('fetched').acquire();
  const headers = { origin: 'https://app.example.com', 'x-holdfast-token': page.token };
  const released = await page.fetch(
    new Request(`${url}/release?name=fetched&fencingToken=${lease.fencingToken}`, {
      method: 'POST',
      headers,
    }),
  );
  expect(await released.json()).toEqual({ outcome: 'released' });
});

test('what cannot be shown is refused at once', () => {
  expect(() => dashboard([redis, redis])).toThrow(/of a quorum pass the client of one of its nodes/);
  expect(() => dashboard(redis, { token: 'short' })).toThrow(/at least 16 characters/);
});

test('reads the audit log of a lock that is named like one of its fields', async () => {
  const { port, page } = await open({ release: true });
  const lease = await holdfast.lock('token').acquire();
  const headers = { 'x-holdfast-token': page.token, origin: `http://127.0.0.1:${port}` };
  await ask(port, `/release?name=token&fencingToken=${lease.fencingToken}`, headers, 'POST');
  const { text } = await ask(port, '/events?name=token');
  expect(JSON.parse(text.slice(text.indexOf('{'))).trace).toMatchObject([
    { name: 'token', outcome: 'released', token: String(lease.fencingToken) },
  ]);
});
