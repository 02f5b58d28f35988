/** Flow control with real clients. `simulation/flow-*.test.ts` have its rules. */
import { mock } from 'node:test';
import { expect, onTestFinished, test, vi } from 'vitest';
import { eventually, startServer } from '../../../../testkit/src/index.ts';
import { Holdfast } from '../../../src/index.ts';
import { clients } from '../../suites/clients.ts';

test.concurrent.for(['ioredis 5', 'node-redis 6'] as const)(
  'with %s, a frozen server brings one warning, and never hears of a caller that gives up meanwhile',
  async (kind, { expect, onTestFinished }) => {
    await using server = await startServer();
    const { client, end } = await clients[kind](server);
    onTestFinished(async () => void (await end()));
    await using holdfast = new Holdfast(client, { prefix: false, waitMs: 120_000, ttlMs: 120_000 });
    let warnings = 0;
    holdfast.on('warning', ({ code }) => code === 'HOLDFAST_SERVER_BEHIND' && warnings++);
    const calls: Promise<string>[] = [];
    const call = () => calls.push(holdfast.lock(`order:${calls.length}`).use(() => 'done'));
    await holdfast.lock('warm').use(() => {});
    server.stop();
    const arrivals = setInterval(call, 20);
    await eventually(() => warnings > 0).finally(() => clearInterval(arrivals));
    const impatient = holdfast.semaphore('impatient', { limit: 1 }).acquire({ waitMs: 100 });
    await expect(impatient).rejects.toMatchObject({ name: 'ConnectionError' });
    server.cont();
    expect(new Set(await Promise.all(calls))).toEqual(new Set(['done']));
    // A request would have stored the semaphore's limit.
    expect(await server.command('KEYS', '*impatient*')).toEqual([]);
    expect(warnings).toBe(1);
  },
);

async function patientInstance() {
  const server = await startServer();
  const { client, end } = await clients['ioredis 5'](server);
  const holdfast = new Holdfast(client, {
    prefix: false,
    waitMs: 120_000,
    ttlMs: 120_000,
    commandTimeoutMs: 120_000,
  });
  onTestFinished(async () => {
    vi.useRealTimers();
    mock.timers.reset();
    await holdfast.close();
    await end();
    await server[Symbol.asyncDispose]();
  });
  // Flow control learns the distance from these.
  for (let i = 0; i < 100; i++) await holdfast.lock('warm').use(() => {});
  return holdfast;
}

test('a burst on a near server starts no more than one group of 2,000 jobs in a turn of the event loop', async () => {
  const holdfast = await patientInstance();
  let [inTurn, most] = [0, 0];
  const job = () => {
    if (inTurn === 0) setImmediate(() => (inTurn = 0));
    most = Math.max(most, ++inTurn);
  };
  await Promise.all(Array.from({ length: 20_000 }, (_, i) => holdfast.lock(`order:${i}`).use(job)));
  // The first 500 calls are sent before any is gated, and the first group follows them at once.
  expect(most).toBeLessThan(2_600);
});

test.for([
  ['Vitest', () => vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setImmediate'] })],
  ['node:test', () => mock.timers.enable({ apis: ['setImmediate'] })],
] as const)('a burst of several groups finishes under the fake timers of %s', async ([, stopTimers]) => {
  const holdfast = await patientInstance();
  stopTimers();
  const calls = Array.from({ length: 3_000 }, (_, i) => holdfast.lock(`order:${i}`).use(() => 'done'));
  expect(new Set(await Promise.all(calls))).toEqual(new Set(['done']));
});
