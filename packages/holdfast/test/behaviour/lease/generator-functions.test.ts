/** The body of a generator function would run after the release, so no call accepts one. */
import { ServerResponse } from 'node:http';
import { describe, expect, test } from 'vitest';
import type { Holdfast } from '../../../src/index.ts';
import { useForRequest } from '../../../src/integrations/http/index.ts';
import { Redlock } from '../../../src/integrations/redlock/index.ts';
import { shutDownGracefully } from '../../../src/integrations/shutdown/index.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { open } from '../support/instance.ts';
import { intercepted } from '../support/intercept.ts';

const server = sharedServer();

async function* chunks() {}
function* rows() {}
const GENERATORS = [chunks, rows].flatMap((fn) => [fn, fn.bind(null), new Proxy(fn, {})]) as never[];
const REFUSAL = {
  name: 'TypeError',
  code: 'ERR_HOLDFAST_ARGUMENT',
  message: expect.stringContaining('useForStream'),
};

describe.each(['use', 'tryUse'] as const)('%s', (method) => {
  test.each<[string, (holdfast: Holdfast) => Record<typeof method, (fn: never) => Promise<unknown>>]>([
    ['a lock', (holdfast) => holdfast.lock('a')],
    ['a semaphore', (holdfast) => holdfast.semaphore('a', { limit: 1 })],
    ['a reader', (holdfast) => holdfast.readWrite('a').read],
    ['a writer', (holdfast) => holdfast.readWrite('a').write],
    ['all()', (holdfast) => holdfast.all(['a', 'b'])],
  ])('of %s rejects before it sends anything', async (_, of) => {
    await using one = intercepted(server.port);
    for (const fn of GENERATORS) await expect(of(one.holdfast)[method](fn)).rejects.toMatchObject(REFUSAL);
    expect(one.wire.sent).toEqual([]);
  });
});

test.each<[string, (holdfast: Holdfast, fn: never) => Promise<unknown>]>([
  ['transact', (holdfast, fn) => holdfast.lock('a').transact([], fn)],
  ['transact of all()', (holdfast, fn) => holdfast.all(['a', 'b']).transact([], fn)],
  ['singleFlight', (holdfast, fn) => holdfast.singleFlight('a', fn)],
  ['lead', (holdfast, fn) => holdfast.lead('a', fn)],
  [
    'useForRequest',
    async (holdfast, fn) => useForRequest(holdfast.lock('a'), new ServerResponse({} as never), fn),
  ],
])('%s rejects before it sends anything', async (_, call) => {
  await using one = intercepted(server.port);
  for (const fn of GENERATORS) await expect(call(one.holdfast, fn)).rejects.toMatchObject(REFUSAL);
  expect(one.wire.sent).toEqual([]);
});

test("redlock's using rejects without waiting for the lock", async () => {
  await using one = await open(server.port);
  await using _ = await one.holdfast.lock('taken').acquire();
  const redlock = new Redlock([one.client as never], { retryCount: -1 });
  for (const fn of GENERATORS)
    await expect(redlock.using(['taken'], 5_000, fn)).rejects.toMatchObject(REFUSAL);
});

test.each(['beforeDrain', 'afterDrain'])('shutDownGracefully refuses one as %s', async (hook) => {
  await using one = await open(server.port);
  for (const fn of GENERATORS)
    expect(() => shutDownGracefully(one.holdfast, { [hook]: fn })).toThrow(
      `${hook}: the body of a generator`,
    );
});

test('a function may still return a generator over what it has read, and gets a warning', async () => {
  await using one = await open(server.port);
  const warnings: string[] = [];
  one.holdfast.on('warning', ({ message }) => warnings.push(message));
  function* each(values: readonly unknown[]) {
    yield* values;
  }
  expect([...(await one.holdfast.lock('rows').transact([['EXISTS', 'none']], (read) => each(read)))]).toEqual(
    [0],
  );
  expect(warnings).toEqual([expect.stringContaining('transact() returned a generator')]);
});
