/** The examples that mount the dashboard, as printed and with a login. */
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import { withoutTypes } from '../../../../examples/recipes/test/harness/without-types.ts';
import { startWorker, temporaryFolder } from '../../../testkit/src/index.ts';
import { startRedis } from './support/redis.ts';

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url));
const PAGE = ['docs/tools/ui.md', 'examples/recipes/dashboard-in-fastify.md']
  .map((file) => readFileSync(join(ROOT, file), 'utf8'))
  .join('\n');
const PATHS = ['/locks', '/locks/', '/locks/events', '/locks/release'];

const LISTEN = {
  express: `const server = await new Promise((done) => { const own = app.listen(0, '127.0.0.1', () => done(own)); });
    const stop = () => new Promise((done) => server.close(done));`,
  fastify: `await app.listen({ port: 0, host: '127.0.0.1' });
    const { server } = app;
    const stop = () => app.close();`,
};

describe.each(Object.entries(LISTEN))('the example for %s', (framework, listen) => {
  /** @param login the body of `isAdmin` */
  async function start(login?: string) {
    const printed = new RegExp(`^import ${framework}\\b.*?(?=^\`\`\`)`, 'ms').exec(PAGE)?.[0] ?? '';
    const setup = await startRedis('lock');
    onTestFinished(() => setup[Symbol.asyncDispose]());
    await setup.holdfast.lock('invoice:42').acquire();
    // Below node_modules, so that the example finds the packages as a user's program would.
    const cache = join(ROOT, 'node_modules/.cache');
    mkdirSync(cache, { recursive: true });
    const folder = temporaryFolder(cache);
    const file = join(folder, 'app.mjs');
    const program = `const redis = new (await import('ioredis')).Redis('${setup.server.url}');
      ${login === undefined ? printed : printed.replace('=> false', `=> ${login}`)}
      ${listen}
      process.on('message', () => stop().then(() => process.send({ stopped: true })));
      process.send({ port: server.address().port });`;
    writeFileSync(file, withoutTypes(program));
    const worker = startWorker(file);
    onTestFinished(() => worker[Symbol.asyncDispose]());
    const { port } = await worker.waitFor<{ port: number }>((message) => 'port' in message);
    async function open(path: string, authorization?: string): Promise<IncomingMessage> {
      const headers = { host: 'admin.example.com', ...(authorization && { authorization }) };
      return (await once(get({ host: '127.0.0.1', port, path, headers, agent: false }), 'response'))[0];
    }
    const status = async (path: string, authorization?: string) =>
      (await open(path, authorization)).resume().statusCode;
    return { worker, open, status };
  }

  test('admits nobody as it is printed', async () => {
    const { status } = await start();
    for (const path of PATHS)
      for (const authorization of [undefined, 'Bearer anything'])
        expect(await status(path, authorization)).toBe(403);
  });

  test('admits nobody if the login throws', async () => {
    const { status } = await start("{ throw new Error('no database'); }");
    for (const path of PATHS) expect(await status(path)).toBe(500);
  });

  test('shows the locks to those whom the login admits, and an open tab lets the server stop', async () => {
    const { worker, open, status } = await start("request.headers.authorization === 'admin'");
    expect(await status('/locks/events', 'guest')).toBe(403);
    expect(await status('/locks/', 'admin')).toBe(200);
    const events = await open('/locks/events', 'admin');
    await new Promise((resolve) =>
      events.on('data', (data) => String(data).includes('invoice:42') && resolve(data)),
    );
    worker.send({ stop: true });
    expect(await worker.waitFor((message: object) => 'stopped' in message)).toEqual({ stopped: true });
  });
});
