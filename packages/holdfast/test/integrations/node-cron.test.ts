/** The real node-cron in three processes whose clocks differ. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  eventually,
  makeClockShift,
  type RedisProcess,
  startServer,
  startWorker,
} from '../../../testkit/src/index.ts';

const INSTANCE = new URL('./workers/node-cron.mjs', import.meta.url);
/** How far the clocks of the instances are ahead, in ms. */
const AHEAD = [0, 400, -900];
const SECONDS = Number(process.env.HOLDFAST_TEST_CRON_SECONDS ?? 8);

interface Said {
  readonly ran?: string;
  readonly missed?: string;
}

let server: RedisProcess;
let folder: string;
beforeAll(async () => {
  server = await startServer();
  folder = mkdtempSync(join(tmpdir(), 'holdfast-cron-'));
});
afterAll(async () => {
  await server?.shutdown();
  rmSync(folder, { recursive: true, force: true });
});

/** One instance, whose clock is that much ahead. */
async function instance(aheadMs: number, { skip }: { skip: (note: string) => void }) {
  const own = mkdtempSync(join(folder, 'clock-'));
  const clock = await makeClockShift(own);
  if ('unavailable' in clock) throw skip(clock.unavailable);
  clock.shift(aheadMs);
  const env = { LD_PRELOAD: clock.library, ...clock.env };
  const worker = startWorker(INSTANCE, { args: [server.url], env });
  const said: Said[] = [];
  await worker.waitFor((message) => message === 'ready', 30_000);
  const listening = (async () => {
    for await (const message of worker.messages) said.push(message as Said);
  })().catch(() => {});
  return { worker, said, listening };
}

test('two instances never run the same second', async () => {
  await using own = await startServer();
  await using one = startWorker(INSTANCE, { args: [own.url] });
  await using other = startWorker(INSTANCE, { args: [own.url] });
  await Promise.all([one, other].map((worker) => worker.waitFor((message) => message === 'ready', 30_000)));
  const seconds: string[] = [];
  const listening = [one, other].map(async ({ messages }) => {
    for await (const message of messages) {
      const { ran } = message as Said;
      if (ran !== undefined) seconds.push(ran);
    }
  });
  await eventually(() => seconds.length > 2);
  for (const worker of [one, other]) worker.send('end');
  await Promise.all(listening);
  expect(seconds).toEqual([...new Set(seconds)]);
});

test(`each second runs once, also when an instance dies; ls shows it`, {
  tags: ['extended'],
  timeout: 120_000,
}, async (context) => {
  const instances = await Promise.all(AHEAD.map((aheadMs) => instance(aheadMs, context)));
  const all = () => instances.flatMap(({ said }) => said);
  const ran = () => all().flatMap((one) => one.ran ?? []);
  await eventually(() => ran().length > 2, { withinMs: 20_000 });
  const redis = new Redis(server.url);
  expect(await redis.keys('every-second:*')).not.toEqual([]);
  redis.disconnect();
  await sleep((SECONDS * 1_000) / 2);
  await instances[0]?.worker.kill9();
  const before = ran().length;
  await sleep((SECONDS * 1_000) / 2);
  await eventually(() => ran().length > before, { withinMs: 20_000 });
  for (const { worker } of instances.slice(1)) worker.send('end');
  for (const { worker } of instances.slice(1)) expect(await worker.exited).toEqual({ code: 0, signal: null });
  await Promise.all(instances.map(({ listening }) => listening));

  const seconds = ran().sort();
  expect(new Set(seconds).size, 'no second runs twice').toBe(seconds.length);
  // On a busy machine an instance may come too late for a second; then another runs it, unless all did.
  const missed = all().flatMap((one) => one.missed ?? []);
  const first = Date.parse(seconds[0] ?? '');
  const last = Date.parse(seconds.at(-1) ?? '');
  const expected = Array.from({ length: (last - first) / 1_000 + 1 }, (_, i) => new Date(first + i * 1_000));
  const lost = expected
    .map((at) => at.toISOString())
    .filter((at) => !seconds.includes(at) && !missed.includes(at));
  // The one that was killed may have taken a second with it.
  expect(lost.length).toBeLessThanOrEqual(1);
});
