/** The default times of a real NestJS application, in memory and on a fake clock. */
import 'reflect-metadata';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import { expect, onTestFinished, test, vi } from 'vitest';
import { aborted } from '../../../testkit/src/index.ts';
import { Holdfast, type Lease, MemoryServer } from '../../src/index.ts';
import { currentLease, HoldfastModule, Limited, Locked } from '../../src/integrations/nestjs/index.ts';

/** Starts an application with one decorated method, and an instance of another process. */
async function start(decorator: MethodDecorator, work: () => unknown) {
  class Jobs {
    async run(): Promise<unknown> {
      return await work();
    }
  }
  const descriptor = Object.getOwnPropertyDescriptor(Jobs.prototype, 'run') as PropertyDescriptor;
  Object.defineProperty(Jobs.prototype, 'run', decorator(Jobs.prototype, 'run', descriptor) ?? descriptor);
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance', 'Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const server = new MemoryServer();
  const imports = [HoldfastModule.forRoot({ client: server })];
  const root = { module: class App {}, imports, providers: [Jobs] };
  const app = await NestFactory.createApplicationContext(root, { logger: false, abortOnError: false });
  return { app, jobs: app.get(Jobs), other: Holdfast.inMemory({ server }) };
}

/** Advances the clock until `work` settles. Resolves with the time that has passed, in whole seconds. */
async function secondsFor(work: Promise<unknown>): Promise<number> {
  const [since, settled] = [Date.now(), vi.fn()];
  work.then(settled, settled);
  while (settled.mock.calls.length === 0) {
    await vi.advanceTimersByTimeAsync(10);
    await nextTurn();
  }
  await work;
  return Math.floor((Date.now() - since) / 1_000);
}

const signal = () => (currentLease() as Lease).signal;

test.for([
  { decorator: Locked('job'), rival: (other: Holdfast) => other.lock('job'), name: 'Locked' },
  {
    decorator: Limited('job', { limit: 1 }),
    rival: (other: Holdfast) => other.semaphore('job', { limit: 1 }),
    name: 'Limited',
  },
])(
  'a method with @$name is cut off after a drain of 10 s, and its lock then cools down',
  { meta: { warnings: ['HOLDFAST_DRAIN_TIMEOUT'] } },
  async ({ decorator, rival }) => {
    const { app, jobs, other } = await start(decorator, () => aborted(signal()));
    const running = jobs.run().catch(() => {});
    await nextTurn();
    const closed = app.close();
    expect(await secondsFor(running)).toBe(10);
    await closed;
    await vi.advanceTimersByTimeAsync(4_500);
    expect(await rival(other).tryAcquire()).toBeUndefined();
    await vi.advanceTimersByTimeAsync(600);
    expect(await rival(other).tryAcquire()).toBeDefined();
  },
);

test('the default drain serves a call with the default wait to its end', async () => {
  const { app, jobs, other } = await start(Locked('job'), () => 'ran');
  const held = await other.lock('job').acquire();
  const waiting = jobs.run();
  await nextTurn();
  setTimeout(() => held.release(), 8_000);
  expect(await secondsFor(Promise.all([waiting, app.close()]))).toBe(8);
  expect(await waiting).toBe('ran');
});
