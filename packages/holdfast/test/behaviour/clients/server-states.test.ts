/** Each kind of call against each state of the server: its error says what the server last said. */
import { describe, test } from 'vitest';
import { eventually, type RedisProcess, startServer } from '../../../../testkit/src/index.ts';
import type { Holdfast, LeaseOptions } from '../../../src/index.ts';
import { open } from '../support/instance.ts';

type Call = (one: Holdfast, name: string, work: () => unknown, options: LeaseOptions) => Promise<unknown>;

const CALLS: Record<string, Call> = {
  lock: (one, name, work, options) => one.lock(name).use(work, options),
  'local turns': (one, name, work, options) => one.lock(name, { localTurns: true }).use(work, options),
  semaphore: (one, name, work, options) => one.semaphore(name, { limit: 1 }).use(work, options),
  'write lock': (one, name, work, options) => one.readWrite(name).write.use(work, options),
  set: (one, name, work, options) => one.all([name, `${name}:2`]).use(work, options),
  'mixed set': (one, name, work, options) =>
    one.all([name, one.semaphore('total', { limit: 99 })]).use(work, options),
  transact: (one, name, work, options) => one.lock(name).transact([], work, options),
  singleFlight: (one, name, work, options) => one.singleFlight(name, work, options),
};

const SILENT = /^ConnectionError: .*no reply from the server(?!.*waitMs)/;
const STATES: Record<string, [(server: RedisProcess) => unknown, RegExp]> = {
  frozen: [(server) => server.stop(), /^ConnectionError: .*no reply from the server/],
  down: [(server) => server.kill9(), SILENT],
  'a replica': [
    (server) => server.command('REPLICAOF', '127.0.0.1', server.port),
    /^ServerRefusedError: .*READONLY/,
  ],
  'short of replicas': [
    (server) => server.command('CONFIG', 'SET', 'min-replicas-to-write', 1),
    /^ServerRefusedError: .*NOREPLICAS/,
  ],
};

const CLIENTS = {
  ioredis: { client: { reconnectOnError: (error: Error) => error.message.includes('READONLY') } },
  'node-redis': { kind: 'node-redis 6' },
} as const;

/** With `reconnectOnError`, ioredis adds a listener to its socket for each refused command. */
const MANY_LISTENERS = { meta: { warnings: ['MaxListenersExceededWarning'] } };

describe.concurrent.each(Object.entries(CLIENTS))('with %s', MANY_LISTENERS, (_, client) => {
  test.for(Object.entries(STATES))('a server that is %s', async ([, [change, error]], { expect }) => {
    await using server = await startServer();
    const options = { ...client, ttlMs: 600_000, commandTimeoutMs: 5_000 };
    await using holder = await open(server.port, options);
    await using one = await open(server.port, options);
    const calls = Object.entries(CALLS);
    const patient = { waitMs: 600_000 };
    let held = 0;
    const hold = () => new Promise(() => held++);
    for (const { holdfast } of [holder, one]) holdfast.on('warning', () => {});
    for (const [name, call] of calls) call(holder.holdfast, `busy ${name}`, hold, patient).catch(() => {});
    await eventually(() => held === calls.length);
    for (const [name, call] of calls) call(one.holdfast, `busy ${name}`, hold, patient).catch(() => {});
    await eventually(async () => (await holder.holdfast.inspect('busy singleFlight')).queueLength > 0);
    await change(server);

    // The second caller of each name finds another of its process waiting.
    const outcomes = calls.flatMap(([kind, call]) =>
      ['free', 'free', 'busy'].map(async (state, i) => {
        const waitMs = 2_900 - 100 * i;
        return `${await call(one.holdfast, `${state} ${kind}`, () => 'ran', { waitMs }).catch(String)}`;
      }),
    );
    const wrong = (await Promise.all(outcomes)).filter((text) => !error.test(text));
    await Promise.all([one.end(), holder.end(), server.kill9()]);
    expect(wrong).toEqual([]);
  });
});

test('a command that times out is not blamed on a refusal from before it', async ({ expect }) => {
  await using server = await startServer();
  await using one = await open(server.port, { commandTimeoutMs: 2_000 });
  const semaphore = one.holdfast.semaphore('seats', { limit: 1 });
  await server.command('CONFIG', 'SET', 'min-replicas-to-write', 1);
  await expect(semaphore.setLimit(2)).rejects.toThrow('NOREPLICAS');
  await server.command('CONFIG', 'SET', 'min-replicas-to-write', 0);
  await semaphore.setLimit(3);
  await server.stop();
  const error = await semaphore.setLimit(9).catch(String);
  await Promise.all([one.end(), server.kill9()]);
  expect(error).toMatch(/^ConnectionError/);
});
