/** The first grant of an instance waits for the check whether its server is a node of a Cluster. */
import { expect, test } from 'vitest';
import { controlled, serversForFile, stoppedClock } from '../support/controlled.ts';

const server = serversForFile();
const ttlMs = 60_000;

test.each([
  ['tryAcquire', {}],
  ['acquire', {}],
  ['acquire', { localTurns: true }],
  ['tryAcquire', { minHoldMs: ttlMs }],
] as const)('%s with %j requests a lease again that expired during the check', async (call, options) => {
  const clock = stoppedClock();
  const { holdfast, wire, idle } = await controlled(server(), { ttlMs, commandTimeoutMs: 10 * ttlMs });
  const checking = wire.hold('serverInfo');
  const lock = holdfast.lock(`${call}:${Object.keys(options)}`, { ...options, waitMs: 10 * ttlMs });
  const acquiring = lock[call]();
  const check = await checking;
  await idle();
  clock.block(ttlMs);
  await check.reply();
  const lease = await acquiring;
  expect(lease?.remainingMs()).toBeGreaterThan(0.9 * ttlMs);
  expect(await lease?.release()).toBe('released');
});
