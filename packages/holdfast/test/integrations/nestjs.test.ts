/** A real NestJS application in two processes, with the current and the previous major version. */
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it, test } from 'vitest';
import { eventually, type RedisProcess, startServer, startWorker } from '../../../testkit/src/index.ts';
import { nameFrom } from '../../src/integrations/nestjs/names.ts';

const run = promisify(execFile);
const ROOT = fileURLToPath(new URL('../../../../', import.meta.url));
const APP = fileURLToPath(new URL('./workers/nest-app.mts', import.meta.url));
const TSC = join(ROOT, 'node_modules/typescript/bin/tsc');
/** Each has its own copies of Nest. */
const VERSIONS = { 'Nest 12': ROOT, 'Nest 11': join(ROOT, 'packages/nest-11') };

/** When a tick ran, as `Date.now()`. */
interface Tick {
  readonly above?: number;
  readonly below?: number;
}

describe.each(Object.entries(VERSIONS))('%s', (_, root) => {
  let server: RedisProcess;
  let folder: string;
  let installed: string | undefined;

  beforeAll(async () => {
    server = await startServer();
    if (root !== ROOT) {
      // The library finds the Nest that is installed beside it.
      installed = join(root, 'node_modules/holdfast');
      rmSync(installed, { recursive: true, force: true });
      for (const part of ['package.json', 'packages/holdfast/bundle', 'packages/holdfast/dist'])
        cpSync(join(ROOT, part), join(installed, part), { recursive: true });
    }
    mkdirSync(join(root, 'node_modules/.cache'), { recursive: true });
    folder = mkdtempSync(join(root, 'node_modules/.cache/nest-'));
    cpSync(APP, join(folder, 'app.mts'));
    // As `nest new` writes them.
    const compilerOptions = {
      ...{ target: 'es2023', module: 'nodenext', strict: true, skipLibCheck: true, types: ['node'] },
      ...{ experimentalDecorators: true, emitDecoratorMetadata: true },
    };
    writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
    await run(process.execPath, [TSC, '-p', folder]).catch((error: { stdout: string }) => {
      throw new Error(error.stdout);
    });
  }, 60_000);
  afterAll(async () => {
    await server?.shutdown();
    for (const made of [folder, installed]) if (made) rmSync(made, { recursive: true, force: true });
  });

  const tags = root === ROOT ? [] : ['extended'];

  test('decorated methods exclude each other, a tick runs once, and a shutdown lets a method finish', {
    tags,
    timeout: 120_000,
  }, async () => {
    const start = () => startWorker(join(folder, 'app.mjs'), { args: [server.url] });
    const instances = [start(), start()];
    const [one, two] = instances;
    for (const instance of instances)
      expect(await instance.waitFor((said: object) => 'ready' in said, 30_000)).toEqual({ ready: true });

    for (const instance of instances) instance.send('call');
    const called = await Promise.all(
      instances.map((instance) =>
        instance.waitFor<{ pays: number[]; calls: number[] }>((said) => 'pays' in said, 30_000),
      ),
    );
    expect(called.flatMap(({ pays }) => pays)).toEqual(Array(8).fill(1));
    expect(Math.max(...called.flatMap(({ calls }) => calls))).toBe(2);

    const ticks: Tick[] = [];
    for (const instance of instances)
      void (async () => {
        for (;;)
          ticks.push(await instance.waitFor<Tick>((said) => 'above' in said || 'below' in said, 60_000));
      })().catch(() => {});
    // An instance that is more than minHoldMs late may repeat a tick, so only punctual runs count.
    const of = (which: keyof Tick) =>
      ticks
        .flatMap((tick) => tick[which] ?? [])
        .filter((at) => at % 1_000 < 490)
        .map((at) => Math.floor(at / 1_000));
    await eventually(() => of('above').length > 2 && of('below').length > 2, { withinMs: 30_000 });
    for (const which of ['above', 'below'] as const) {
      expect(new Set(of(which)).size).toBe(of(which).length);
    }

    one?.send('slow');
    await one?.waitFor((said: { slow?: string }) => said.slow === 'began');
    process.kill(one?.pid ?? 0, 'SIGTERM');
    await one?.waitFor((said: { slow?: string }) => said.slow === 'ended');
    const redis = new Redis(server.url);
    await eventually(async () => (await redis.exists('slow')) === 0);
    redis.disconnect();
    await Promise.all([one?.kill9(), two?.kill9()]);
  });
});

describe('the name of a lock', () => {
  const name = (template: string, ...args: unknown[]) =>
    nameFrom(template, '@Locked on A.b', args.length)(args);

  it('is made of the arguments', () => {
    expect(name('invoice:{0.id}:{1}', { id: 7 }, 'x')).toBe('invoice:7:x');
    expect(nameFrom((a: string, b: string) => `${a}${b}`, 'A.b', 2)(['x', 'y'])).toBe('xy');
  });

  it.each([
    ['invoice:{1.id}', /names the argument \{1\.id\}, but the method has 1; they count from 0/],
    ['invoice:{id}', /has a brace that is no argument; write \{0\}/],
    ['', /expected the name of a lock/],
  ])('%j is refused when the class is defined', (template, why) => {
    expect(() => nameFrom(template, '@Locked on A.b', 1)).toThrow(why);
  });

  it('never stands for all who have none', () => {
    expect(() => name('invoice:{0.id}', {})).toThrow(/\{0\.id\} in "invoice:\{0\.id\}" is of type undefined/);
  });
});
