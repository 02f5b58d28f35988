import { Holdfast } from 'holdfast';
import { expect, it } from 'vitest';
import { startTestbed } from '../src/harness/testbed.ts';
import { connectTo } from '../src/worker/connect.ts';
import { isOwnTimeout, SHORT_MS } from '../src/worker/own-timeout.ts';

it('a late majority is an ordinary timeout only for a short wait that has run out', async () => {
  await using testbed = await startTestbed({ nodes: 3 });
  const connected = await connectTo(testbed.direct, 'ioredis 6');
  const holdfast = new Holdfast(connected.client, { prefix: false, commandTimeoutMs: 30_000 });
  holdfast.on('warning', () => {});
  const lock = holdfast.lock('a');
  await lock.use(() => {});
  for (const server of testbed.servers.slice(1)) server.stop();
  const error = await lock.acquire({ waitMs: 21 }).catch((reason) => reason);
  for (const server of testbed.servers.slice(1)) server.cont();
  await holdfast.close();
  await connected.end();

  expect(error.name).toBe('QuorumError');
  expect(isOwnTimeout('short', error, SHORT_MS)).toBe(true);
  expect(isOwnTimeout('short', error, SHORT_MS - 1)).toBe(false);
  for (const mode of ['wait', 'try', 'abort'] as const)
    expect(isOwnTimeout(mode, error, SHORT_MS)).toBe(false);
  const refused = { ...error, votes: [...error.votes, { reason: new Error('OOM') }] };
  expect(isOwnTimeout('short', refused, SHORT_MS)).toBe(false);
  const split = { ...error, votes: [{ vote: 'yes' }, { vote: 'no' }, { vote: 'stale' }] };
  expect(isOwnTimeout('short', split, SHORT_MS)).toBe(false);
  const oneLate = { ...error, votes: [{ vote: 'yes' }, { vote: 'no' }, error.votes[1]] };
  expect(isOwnTimeout('short', oneLate, SHORT_MS)).toBe(false);
});
