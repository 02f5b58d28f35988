/** What `guard()` refuses before it writes anything: the same as `transact()`, and misplaced key prefixes. */
import { Redis } from 'ioredis';
import RedisMock from 'ioredis-mock';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type GuardedCommand, Holdfast } from '../../../src/index.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { open } from '../support/instance.ts';
import { callsDuring, freshName } from '../support/server.ts';

/** MSETNX stands in for a module's command with several keys, such as JSON.MSET. */
const server = sharedServer({ args: ['--rename-command', 'MSETNX', 'DOC.MSET'] });

/** An instance whose client has a `keyPrefix`, and a client without one that sees the same data. */
interface Place {
  readonly holdfast: Holdfast;
  readonly plain: Redis;
}

async function onServer(keyPrefix: string, options: object = {}): Promise<Place> {
  await server.command('FLUSHALL');
  const instance = await open(server.port, { prefix: 'lock', client: { keyPrefix, ...options } });
  const plain = new Redis(server.port, '127.0.0.1');
  onTestFinished(async () => {
    await instance[Symbol.asyncDispose]();
    plain.disconnect();
  });
  return { holdfast: instance.holdfast, plain };
}

async function inMemory(keyPrefix: string): Promise<Place> {
  const host = freshName('mock');
  const holdfast = Holdfast.inMemory({ prefix: 'lock', data: new RedisMock({ host, keyPrefix }) });
  onTestFinished(() => holdfast.close());
  return { holdfast, plain: new RedisMock({ host }) as unknown as Redis };
}

const FIRST = ['SET', 'first', 1] as const;
const guard = ({ holdfast }: Place, ...commands: GuardedCommand[]) =>
  holdfast.lock('a').use((lease) => lease.guard(commands));
const transact = ({ holdfast }: Place, ...commands: GuardedCommand[]) =>
  holdfast.lock('a').transact([], (_, tx) => tx.write(...commands));
const dataKeys = async ({ plain }: Place) =>
  (await plain.keys('*')).filter((key) => !key.includes('lock:')).sort();

describe.for([
  { where: 'on a server', start: onServer },
  { where: 'in memory', start: inMemory },
])('$where', ({ start }) => {
  test.for<{ bad: GuardedCommand; says: RegExp }>([
    { bad: ['HSET', 'stock', 'apples', Number.NaN], says: /has NaN as an argument/ },
    { bad: ['SET', 'stock'], says: /command 2 of 2 \(SET\) has the wrong number of arguments/ },
    { bad: ['HSET', 'stock', 'apples', 1, 'pears'], says: /wrong number of arguments/ },
    { bad: ['GEOSEARCH', 'places'], says: /command 2 of 2 \("?GEOSEARCH/ },
    { bad: ['INCRBYY', 'funds', 1], says: /command 2 of 2 \("?INCRBYY/ },
    { bad: ['EVAL', 'return 1', 0], says: /not allowed in a script/ },
    { bad: ['SELECT', '1'], says: /SELECT would affect other calls/ },
    { bad: ['SET', 'lock:a', 1], says: /is the key of the lock itself/ },
    { bad: ['DEL', 'b', 'lock:a'], says: /is the key of the lock itself/ },
    { bad: { command: 'MSET', keys: ['a', 'b'], args: [1, 2] }, says: /"b" would not be a key of "MSET"/ },
  ])('guard() and transact() write nothing beside $bad', async ({ bad, says }) => {
    const place = await start('');
    await expect(guard(place, FIRST, bad)).rejects.toThrow(says);
    await expect(transact(place, FIRST, bad)).rejects.toThrow(says);
    expect(await dataKeys(place)).toEqual([]);
  });

  test.for<{ bad: GuardedCommand; says: string }>([
    { bad: ['DEL', 'a', 'b'], says: 'the key "b" would not get' },
    { bad: ['RENAME', 'first', 'b'], says: 'the key "b" would not get' },
    { bad: ['MSET', 'a', 1, 'b', 2], says: 'the key "b" would not get' },
    { bad: { command: 'SET', keys: [], args: ['b', 1] }, says: 'the key "b" would not get' },
    { bad: { command: 'SET', keys: ['a', 'b'] }, says: '"b" would get' },
    { bad: ['PUBLISH', 'news', 'text'], says: '"news" would get' },
  ])('under a keyPrefix, guard() writes nothing beside $bad', async ({ bad, says }) => {
    const place = await start('app:');
    await expect(guard(place, FIRST, bad)).rejects.toThrow(`${says} the client's keyPrefix`);
    expect(await dataKeys(place)).toEqual([]);
  });

  test('under a keyPrefix, the documented forms of guard() prefix each key once', async () => {
    const place = await start('app:');
    await guard(
      place,
      FIRST,
      { command: 'RENAME', keys: ['first', 'app:renamed'] },
      { command: 'MSET', keys: ['a'], args: [1, 'app:b', 'app:value'] },
      { command: 'PUBLISH', keys: [], args: ['news', 'text'] },
    );
    expect(await dataKeys(place)).toEqual(['app:a', 'app:app:renamed', 'app:b']);
    expect(await place.plain.get('app:b')).toBe('app:value');
  });

  test('transact() prefixes a key that is listed among the args', async () => {
    const place = await start('app:');
    await transact(place, { command: 'SET', keys: [], args: ['b', 1] });
    expect(await dataKeys(place)).toEqual(['app:b']);
  });
});

test("the keys of a module's command stay inside the keyPrefix", async () => {
  const place = await onServer('app:');
  await expect(guard(place, FIRST, ['DOC.MSET', 'a', 1, 'b', 2])).rejects.toThrow('"b" would not get');
  await guard(place, ['DOC.MSET', 'a', 1, 'app:b', 2]);
  await transact(place, ['DOC.MSET', 'c', 1, 'app:d', 2]);
  expect(await dataKeys(place)).toEqual(['app:a', 'app:app:d', 'app:b', 'app:c']);
});

test('guard() writes nothing if the user lacks a command', async ({ skip }) => {
  skip(server.binary.version.startsWith('6.'), 'a script cannot check permissions before Redis 7.0');
  const username = freshName('user');
  await server.command('ACL', 'SETUSER', username, 'on', '>word', '~*', '+@all', '-incrby');
  const place = await onServer('', { username, password: 'word' });
  await expect(guard(place, FIRST, ['INCRBY', 'funds', 1])).rejects.toMatchObject({ reply: 'NOPERM' });
  expect(await dataKeys(place)).toEqual([]);
});

test('guard() asks about an unusual command once, and keeps the order of its calls', async () => {
  const { holdfast } = await onServer('');
  await holdfast.lock('a').use(async (lease) => {
    const calls = [lease.guard([['MOVE', 'first', 1]]), lease.guard([FIRST])];
    expect(await Promise.all(calls)).toEqual([[0], ['OK']]);
    expect(await callsDuring(server, ['eval', 'evalsha'], () => lease.guard([['MOVE', 'b', 1]]))).toBe(1);
  });
});
