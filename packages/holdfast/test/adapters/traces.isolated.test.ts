/**
 * A client shows tracing agents none of the user's values, and the server still gets them intact.
 * `integrations/tracing-agents.extended.test.ts` runs real agents.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { concealedArguments } from '../../src/clients/conceal.ts';
import { Holdfast } from '../../src/index.ts';
import { fresh } from '../suites/backend.ts';
import { type ClientName, clients } from '../suites/clients.ts';
import { sharedServer } from '../suites/shared-server.ts';
import { PATIENT } from '../suites/timeouts.ts';

const server = sharedServer();

type Command = { readonly args: readonly unknown[] };
/** Starts to record where an agent does, and returns a function that gives the commands so far. */
type Recorder = (client: object) => () => Command[];

const onChannel =
  (name: string): Recorder =>
  () => {
    const commands: Command[] = [];
    const record = (command: unknown) => commands.push(command as Command);
    subscribe(`tracing:${name}:command:start`, record);
    onTestFinished(() => void unsubscribe(`tracing:${name}:command:start`, record));
    return () => commands;
  };

const inMethod =
  (name: string): Recorder =>
  (client) => {
    const spy = vi.spyOn(client as Record<string, (command: Command) => unknown>, name);
    return () => spy.mock.calls.map(([command]) => command);
  };

describe.each<[ClientName, object, Recorder]>([
  ['ioredis 6', {}, onChannel('ioredis')],
  ['ioredis 5', { keyPrefix: 'app:', enableAutoPipelining: true }, onChannel('ioredis')],
  ['iovalkey', {}, inMethod('sendCommand')],
  ['node-redis 6', {}, onChannel('node-redis')],
  ['node-redis 5', {}, onChannel('node-redis')],
  ['node-redis 3', { detect_buffers: true }, inMethod('internal_send_command')],
])('%s with %j', (kind, options, record) => {
  async function traced() {
    const { client, end } = await clients[kind]({ port: server.port }, options);
    const commands = record(client);
    const holdfast = new Holdfast(client, { ...PATIENT, prefix: 'lock' });
    onTestFinished(() => holdfast.close().then(end));
    const name = fresh('traced');
    return {
      holdfast,
      name,
      trace: () =>
        commands()
          .flatMap(({ args }) => args.map(String))
          .join(' '),
    };
  }

  test.each<[string, (holdfast: Holdfast, name: string) => Promise<unknown>]>([
    ['a write', (one, name) => one.lock(name).transact([], (_, tx) => tx.write(['SET', name, 's3cret']))],
    ['a read', (one, name) => one.lock(name).transact([['HGET', name, 's3cret']], () => {})],
    [
      'a read of all()',
      (one, name) => one.all([name, 'other']).transact([['HGET', name, 's3cret']], () => {}),
    ],
    [
      'a command that the server has to describe',
      (one, name) =>
        one.lock(name).transact([], (_, tx) => tx.write(['PFADD', name, 's3cret'], ['ECHO', 's3cret'])),
    ],
    [
      'a batch',
      (one, name) =>
        Promise.all(
          Array.from({ length: 40 }, (_, i) =>
            one
              .lock(name + i)
              .transact([['HGET', name, 's3cret']], (_, tx) => tx.write(['HSET', name, i, 's3cret'])),
          ),
        ),
    ],
    ['guard()', (one, name) => one.lock(name).use((lease) => lease.guard([['SET', name, 's3cret']]))],
    ['a result', (one, name) => one.singleFlight(name, () => ({ token: 's3cret' }))],
  ])('the trace of %s has the name, but not the value', async (_, call) => {
    const { holdfast, name, trace } = await traced();
    await call(holdfast, name);
    expect(trace()).toContain(name);
    expect(trace()).not.toContain('s3cret');
  });

  test('values arrive as they were given', async () => {
    const { holdfast, name } = await traced();
    const values = ['', '?', '3:SET', 'k3:DEL', '12', 'é𝄞\r\n\0', 'x'.repeat(70_000), '\ud83d', '\ude00'];
    const lock = holdfast.lock(name);
    await lock.transact([], (_, tx) => tx.write(['RPUSH', name, ...values], ['RPUSH', name, 'last']));
    const [list] = await lock.use((lease) => lease.guard([['LRANGE', name, 0, -1]]));
    expect(list).toEqual([...values.map((value) => value.toWellFormed()), 'last']);
  });
});

test('a stream that asks a concealed value for an encoding gets its text', () => {
  const [value] = concealedArguments({ name: 'EVAL', keys: [], tail: ['é'], values: ['é'] }) as unknown[];
  expect([`${value}`, (value as Buffer).toString('utf8')]).toEqual(['?', 'é']);
});
