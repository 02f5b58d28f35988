import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'vite';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  closedPort,
  type RedisProcess,
  startServer,
  startWorker,
  temporaryFolder,
} from '../../../testkit/src/index.ts';
import { glide } from '../suites/glide.ts';

let server: RedisProcess;
let folder: string;

beforeAll(async () => {
  server = await startServer();
  folder = temporaryFolder();
  await build({
    configFile: false,
    logLevel: 'silent',
    build: {
      outDir: folder,
      ssr: fileURLToPath(new URL('../../src/clients/index.ts', import.meta.url)),
      rolldownOptions: { output: { entryFileNames: 'adapters.mjs' } },
    },
  });
}, 30_000);
afterAll(async () => {
  await server?.shutdown();
});

const libraries = ['ioredis', 'ioredis4', 'ioredis5', 'iovalkey', 'redis', 'redis3', 'redis4', 'redis5'];
if (glide) libraries.push('@valkey/valkey-glide');

describe.each(libraries)('%s', (library) => {
  test.each(['subscriber closed', 'subscriber left open', 'server down'])(
    'a program exits by itself: %s',
    async (scenario) => {
      const port = scenario === 'server down' ? await closedPort() : server.port;
      await using worker = startWorker(new URL('./fixtures/exit-worker.mjs', import.meta.url), {
        args: [join(folder, 'adapters.mjs'), library, String(port), scenario],
      });
      await worker.waitFor(() => true, 50_000);
      const { code } = await worker.exited;
      expect({ code, stderr: worker.stderr }).toEqual({ code: 0, stderr: '' });
    },
  );
});

test.runIf(glide).each(['subscriber closed, server lost', 'subscriber left open, server lost'])(
  'a program with GLIDE exits by itself: %s',
  async (scenario) => {
    await using doomed = await startServer();
    await using worker = startWorker(new URL('./fixtures/exit-worker.mjs', import.meta.url), {
      args: [join(folder, 'adapters.mjs'), '@valkey/valkey-glide', String(doomed.port), scenario],
    });
    await worker.waitFor(() => true, 50_000);
    await doomed.kill9();
    worker.send('lost');
    const { code } = await worker.exited;
    expect({ code, stderr: worker.stderr }).toEqual({ code: 0, stderr: '' });
  },
);

if (!glide) test.skip('NOT RUN: GLIDE does not load here', () => {});
