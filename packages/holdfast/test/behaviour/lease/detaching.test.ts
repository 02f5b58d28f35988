/** The renewal that `detach()` sends, when the server does not confirm it. */
import { expect, test } from 'vitest';
import { COOLDOWN_MS } from '../../suites/timeouts.ts';
import { controlled, serversForFile, stoppedClock, TTL } from '../support/controlled.ts';
import { recorded } from '../support/events.ts';
import { freshName } from '../support/server.ts';

const server = serversForFile();
const TIMEOUT = 3_000;
const LONG = { ttlMs: 10 * TTL };
const FAILED = expect.objectContaining({ code: 'HOLDFAST_DETACH_FAILED' });

/** A lease that has been detached, and whose renewal has not reached the server. */
async function detached() {
  const clock = stoppedClock();
  const { holdfast, wire, idle } = await controlled(server(), { commandTimeoutMs: TIMEOUT });
  const [name, warnings] = [freshName(), recorded(holdfast, 'warning')];
  const lease = await holdfast.lock(name).acquire();
  const sending = wire.hold('renew');
  const text = lease.detach(LONG);
  const renewal = await sending;
  const pass = async (ms: number) => {
    await idle();
    clock.advance(ms);
    await idle();
  };
  const remainingMs = async () => Number(await server().command('PTTL', name));
  return { holdfast, name, text, renewal, warnings, pass, remainingMs };
}

test('is retried after an outage that is longer than commandTimeoutMs', async () => {
  const { warnings, pass, remainingMs } = await detached();
  await pass(TIMEOUT + 1);
  await pass(500);
  expect(await remainingMs()).toBeGreaterThan(TTL);
  expect(warnings).not.toContainEqual(FAILED);
});

test('warns when the lease has ended first', async () => {
  const { warnings, pass } = await detached();
  await pass(TTL);
  expect(warnings).toContainEqual(FAILED);
});

test('warns if the server refuses it', async () => {
  const { renewal, warnings, pass } = await detached();
  renewal.fail('NOPERM no permissions');
  await pass(0);
  expect(warnings).toContainEqual(FAILED);
});

test('warns if the lock has vanished', async () => {
  const { name, renewal, warnings, pass } = await detached();
  await server().command('DEL', name);
  await renewal.reply();
  await pass(0);
  expect(warnings).toContainEqual(FAILED);
});

test('neither warns nor changes the lease if the adopter was faster', async () => {
  const { holdfast, text, renewal, warnings, pass, remainingMs } = await detached();
  await holdfast.adopt(text);
  await renewal.reply();
  await pass(0);
  expect(await remainingMs()).toBeLessThanOrEqual(TTL + COOLDOWN_MS);
  expect(warnings).not.toContainEqual(FAILED);
});

test('a drain waits for the retry', async () => {
  const { holdfast, warnings, pass, remainingMs } = await detached();
  const closing = holdfast.close({ drainMs: TTL });
  await pass(TIMEOUT + 1);
  await pass(500);
  await closing;
  expect(await remainingMs()).toBeGreaterThan(TTL);
  expect(warnings).not.toContainEqual(FAILED);
});

test('close() warns before it gives up', async () => {
  const { holdfast, warnings, pass } = await detached();
  const atClose = holdfast.close().then(() => [...warnings]);
  await pass(TIMEOUT + 1);
  await pass(100);
  expect(await atClose).toContainEqual(FAILED);
});
