/** Time in which the event loop is blocked does not count against the server. */
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { startProxy, startServer, startServers } from '../../../../testkit/src/index.ts';
import { Holdfast } from '../../../src/index.ts';
import { clients } from '../../suites/clients.ts';
import { KINDS, open } from '../support/instance.ts';
import { intercepted } from '../support/intercept.ts';
import { queued } from '../support/server.ts';
import { block } from '../support/time.ts';

const TIMEOUT_MS = 1_000;
const BLOCK_MS = TIMEOUT_MS + 100;

/** Blocks once for all the calls. The servers are new, so each call needs further round trips afterwards. */
function afterBlock(calls: Record<string, Promise<unknown>>) {
  block(BLOCK_MS);
  const outcomes = Object.entries(calls).map(async ([name, call]) => [name, await call.catch(String)]);
  return Promise.all(outcomes).then(Object.fromEntries);
}

describe.each(KINDS)('with %s', (kind) => {
  it('calls that began just before a long computation succeed', async () => {
    await using server = await startServer();
    await using proxy = await startProxy(server);
    await using one = await open(proxy.port, { kind, commandTimeoutMs: TIMEOUT_MS, ttlMs: 60_000 });
    proxy.delay({ upMs: 15, downMs: 15 });
    const { holdfast } = one;
    const ok = () => 'ok';
    const outcomes = await afterBlock({
      tryUse: holdfast
        .lock('a')
        .tryUse(ok)
        .then(({ value }) => value),
      maxOutageMs: holdfast.lock('b').use(ok, { maxOutageMs: TIMEOUT_MS, waitMs: 60_000 }),
      waitMs: holdfast.semaphore('c', { limit: 1 }).use(ok, { waitMs: TIMEOUT_MS }),
      singleFlight: holdfast.singleFlight('d', ok, { waitMs: 0 }),
      inspect: holdfast.inspect('e').then(ok),
    });
    expect(outcomes).toEqual({
      tryUse: 'ok',
      maxOutageMs: 'ok',
      waitMs: 'ok',
      singleFlight: 'ok',
      inspect: 'ok',
    });
  });
});

it('so does a first call over a quorum', async () => {
  const servers = await startServers(3, {});
  const proxies = await Promise.all(servers.map((server) => startProxy(server)));
  const made = await Promise.all(proxies.map(({ port }) => clients['node-redis 6']({ port })));
  const options = { commandTimeoutMs: TIMEOUT_MS, ttlMs: 60_000 };
  const holdfast = new Holdfast(
    made.map(({ client }) => client),
    { prefix: false, ...options },
  );
  try {
    for (const proxy of proxies) proxy.delay({ upMs: 15, downMs: 15 });
    const tryUse = () => holdfast.lock('a').tryUse(() => 'ok');
    for (let call = 0; call < 2; call++)
      expect(await afterBlock({ tryUse: tryUse() })).toEqual({ tryUse: { acquired: true, value: 'ok' } });
  } finally {
    await holdfast.close();
    await Promise.all(made.map(({ end }) => end()));
    await Promise.all([...proxies, ...servers].map((one) => one.shutdown()));
  }
});

it('waitMs stays a deadline for waiting on a holder', async () => {
  await using server = await startServer();
  await using one = await open(server.port);
  await one.holdfast.lock('a').acquire({ ttlMs: 60_000 });
  const waiting = one.holdfast.lock('a').acquire({ waitMs: TIMEOUT_MS });
  await queued(server, 'a', 1);
  expect(await afterBlock({ waiting })).toEqual({ waiting: expect.stringMatching(/^AcquireTimeoutError/) });
});

it('a silent server is still reported to a process that is always busy', async () => {
  await using server = await startServer();
  await using one = intercepted(server.port, { commandTimeoutMs: 200 });
  const resume = one.wire.pause();
  let outcome: unknown;
  void one.holdfast
    .lock('a')
    .tryAcquire()
    .catch((error) => {
      outcome = error;
    });
  for (let turn = 0; turn < 30 && outcome === undefined; turn++) await sleep(1).then(() => block(60));
  resume();
  expect(outcome).toMatchObject({ name: 'ConnectionError' });
});
