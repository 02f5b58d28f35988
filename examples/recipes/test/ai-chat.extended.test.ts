/** The recipe for the AI SDK, with its OpenAI provider and a local server in place of the model. */
import { once } from 'node:events';
import { copyFileSync, mkdirSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import express from 'express';
import { Holdfast } from 'holdfast';
import { locked } from 'holdfast/express';
import { useForStream } from 'holdfast/http';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { eventually, temporaryFolder } from '../../../packages/testkit/src/index.ts';
import { linkInto } from './harness/on-demand.ts';
import { post } from './support/http.ts';

let folder: string;

beforeAll(async () => {
  // Below node_modules, so that the recipe finds both the SDK and Holdfast.
  const cache = fileURLToPath(new URL('../../../node_modules/.cache/', import.meta.url));
  mkdirSync(cache, { recursive: true });
  folder = temporaryFolder(cache);
  await linkInto(folder, 'ai');
  copyFileSync(new URL('../src/on-demand/ai-chat.ts', import.meta.url), `${folder}/ai-chat.ts`);
}, 360_000);

async function start() {
  const require = createRequire(`${folder}/`);
  const calls: ServerResponse[] = [];
  const provider = createServer((_, response) => {
    calls.push(response.writeHead(200, { 'content-type': 'text/event-stream' }));
    const choices = [{ index: 0, delta: { content: 'word' }, finish_reason: 'stop' }];
    response.write(`data: ${JSON.stringify({ choices })}\n\n`);
  });
  await once(provider.listen(0, '127.0.0.1'), 'listening');
  const baseURL = `http://127.0.0.1:${(provider.address() as AddressInfo).port}`;
  const model = require('@ai-sdk/openai').createOpenAI({ baseURL, apiKey: 'none' }).chat('mock');
  const holdfast = Holdfast.inMemory({ ttlMs: 600_000, waitMs: 600_000 });
  const warnings: string[] = [];
  holdfast.on('warning', ({ message }) => warnings.push(message));
  onTestFinished(() => holdfast.close().then(() => provider.close().closeAllConnections()));
  const limit = holdfast.semaphore('model', { limit: 2 });
  const { chat } = await import(`${folder}/ai-chat.ts`);
  return {
    calls,
    limit,
    warnings,
    ask: (): Promise<Response> => chat(new Request(baseURL, { method: 'POST', body: 'hello' }), model, limit),
    streamText: ({ signal }: { signal: AbortSignal }) =>
      require('ai').streamText({ model, prompt: 'hello', abortSignal: signal }),
  };
}

it('runs six chats two at a time', async () => {
  const { ask, calls, limit, warnings } = await start();
  const texts = Array.from({ length: 6 }, async () => (await ask()).text());
  for (const waiting of [4, 2, 0]) {
    await eventually(async () => calls.length >= 2 && (await limit.inspect()).queueLength === waiting);
    expect(calls.splice(0).map((call) => call.end())).toHaveLength(2);
  }
  expect([await Promise.all(texts), warnings]).toEqual([Array(6).fill('word'), []]);
});

it('stops the model and frees the permit if the client leaves', async () => {
  const { ask, calls, limit } = await start();
  const reader = (await ask()).body?.getReader();
  await reader?.read();
  await Promise.all([once(calls[0] as ServerResponse, 'close'), reader?.cancel()]);
  expect(await limit.tryAcquire(2)).toBeDefined();
});

it.for(['pipeTextStreamToResponse', 'pipeUIMessageStreamToResponse'])(
  'stops the model behind %s if the client leaves',
  async (method) => {
    const { streamText, calls, limit } = await start();
    const route = locked(
      () => limit,
      (_, res, lease) => void streamText(lease)[method](res),
    );
    const server = express().use(route).listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const request = post(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
    await request.begun;
    const call = await eventually(() => calls[0]);
    request.hangUp();
    await once(call, 'close');
    expect(await limit.acquire(2)).toBeDefined();
  },
);

it('warns if the function returns the result of streamText itself', async () => {
  const { streamText, calls, limit, warnings } = await start();
  const { text } = await useForStream(limit, (lease): { text: Promise<string> } => streamText(lease));
  (await eventually(() => calls[0])).end();
  expect([await text, warnings]).toEqual(['word', [expect.stringContaining('toTextStreamResponse()')]]);
});
