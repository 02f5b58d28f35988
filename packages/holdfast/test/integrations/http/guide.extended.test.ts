// @module-tag nightly
/** Runs the streaming routes of the manual and the examples with the real SDKs. The witness is their provider. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, request, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { linkInto, onDemandIn } from '../../../../../examples/recipes/test/harness/on-demand.ts';
import { withoutTypes } from '../../../../../examples/recipes/test/harness/without-types.ts';
import { eventually, installPackages, startWorker } from '../../../../testkit/src/index.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { createProject, ROOT } from '../support/project.ts';
import { listen } from './support/exchange.ts';

const redis = sharedServer();
const page = ['docs/stack/http.md', 'examples/recipes/ai-sdk.md', 'examples/recipes/stream-in-hono.md']
  .map((file) => readFileSync(join(ROOT, file), 'utf8'))
  .join('\n');

function chunk(content: string, finish_reason: string | null = null): string {
  const choices = [{ index: 0, delta: { role: 'assistant', content }, finish_reason }];
  return `data: ${JSON.stringify({ id: 'a', choices })}\n\n`;
}

/** With one permit and a long TTL, a request is served only if the one before it has released. */
async function asProgram(code: string): Promise<string> {
  const adapter = await installPackages({ '@hono/node-server': '2.2.0', hono: '5.0.10' });
  return `
    import { createServer } from 'node:http';
    import { createRequire } from 'node:module';
    import { Holdfast } from 'holdfast';
    import { Redis } from 'ioredis';
    const holdfast = new Holdfast(new Redis(process.env.REDIS_URL), { prefix: false, ttlMs: 600_000, waitMs: 45_000 });
    ${withoutTypes(code).replace('limit: 3', 'limit: 1')}
    const { getRequestListener } = createRequire(${JSON.stringify(`${adapter}/`)})('@hono/node-server');
    const server = createServer(app.fetch ? getRequestListener(app.fetch) : app);
    server.listen(0, '127.0.0.1', () => process.send(server.address().port));`;
}

it.for([
  'Streaming a response',
  'A download',
  'A route that writes to its response',
  'Stream a response in Hono',
])('%s: Stop ends the call, frees the permit and logs nothing', { timeout: 360_000 }, async (heading) => {
  const [, code = ''] = new RegExp(`# ${heading}\n.*?^\`\`\`ts\n(.*?)^\`\`\`$`, 'ms').exec(page) ?? [];
  const [, method, path] = /app\.(\w+)\('(.*?)'/.exec(code) ?? [];
  const calls: ServerResponse[] = [];
  const url = await listen(
    createServer((question, call) => {
      question.resume();
      calls.push(call.setHeader('content-type', 'text/event-stream'));
    }),
  );
  using project = createProject(ROOT);
  const sdk = onDemandIn(code);
  if (sdk) await linkInto(project.path, sdk);
  const program = join(project.path, 'main.mjs');
  writeFileSync(program, await asProgram(code));
  await redis.command('FLUSHALL');
  const env = { REDIS_URL: redis.url, FILES_URL: url, OPENAI_BASE_URL: url, OPENAI_API_KEY: 'test' };
  // Express logs nothing if NODE_ENV is "test".
  await using service = startWorker(program, { env: { ...env, NODE_ENV: 'production' } });
  const port = Number(await service.waitFor(Boolean, 60_000));

  async function ask() {
    const client = request({
      host: '127.0.0.1',
      port,
      method,
      path,
      headers: { 'content-type': 'text/plain' },
    });
    client.on('error', () => {}).end(method === 'post' ? 'hello' : undefined);
    return { client, call: await eventually(() => calls.shift()) };
  }

  for (const hasBegun of [false, true]) {
    const { client, call } = await ask();
    if (hasBegun) {
      call.write(chunk('one'));
      const [response] = await once(client, 'response');
      await once(response, 'data');
    }
    client.destroy();
    await eventually(() => call.destroyed);
  }
  const { client, call } = await ask();
  call.end(`${chunk('one')}${chunk('two', 'stop')}data: [DONE]\n\n`);
  const [response] = await once(client, 'response');
  expect(await text(response)).toMatch(/one.*two/s);
  expect(service.stderr).toBe('');
});
