import { once } from 'node:events';
import { createServer, type RequestListener, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import express from 'express';
import { Holdfast } from 'holdfast';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { eventually, startServer } from '../../../packages/testkit/src/index.ts';
import { streamingRoute } from '../src/streaming-route.ts';
import { post, tally } from './support/http.ts';

async function listen(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close().closeAllConnections());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Two instances of the route. The provider's streams stay open, and the first 20 requests reach it late. */
async function start() {
  const server = await startServer();
  onTestFinished(() => server.shutdown());
  const arrivals: number[] = [];
  const open = new Set<ServerResponse>();
  const provider = await listen((_, res) => {
    arrivals.push(performance.now());
    open.add(res.on('close', () => open.delete(res)));
    res.write('data: hello');
  });
  let sent = 0;
  async function send(signal: AbortSignal): Promise<Response> {
    if (sent++ < 20) await sleep(600);
    return await fetch(provider, { signal });
  }
  const app = express();
  for (const path of ['/0', '/1']) {
    const redis = new Redis(server.url);
    const holdfast = new Holdfast(redis, { prefix: 'lock', waitMs: 60_000 });
    onTestFinished(() => holdfast.close().finally(() => redis.disconnect()));
    app.post(path, streamingRoute(holdfast, send));
  }
  const url = await listen(app);
  const ask = (count: number) => Array.from({ length: count }, (_, i) => post(`${url}/${i % 2}`));
  return { arrivals, open, ask };
}

it('the provider counts at most 20 requests in any second, and 50 streams at a time', async () => {
  const { arrivals, open, ask } = await start();
  const answers = ask(60);
  await eventually(() => open.size === 50);
  // The rate limit has room for the other ten by now.
  await sleep(1_500);
  expect(arrivals).toHaveLength(50);
  await eventually(() => {
    for (const res of open) res.end();
    return arrivals.length === 60;
  });
  expect(tally(await Promise.all(answers))).toEqual({ 200: 60 });
  expect(Math.min(...arrivals.slice(20).map((at, i) => at - Number(arrivals[i])))).toBeGreaterThan(1_000);
});

it("a client that leaves ends the provider's stream, and frees its permit", async () => {
  const { open, ask } = await start();
  const answers = ask(50);
  await Promise.all(answers.map(({ begun }) => begun));
  for (const answer of answers) answer.hangUp();
  await eventually(() => open.size === 0);
  const [next] = ask(1);
  expect(await next?.begun).toMatchObject({ statusCode: 200 });
  next?.hangUp();
});
