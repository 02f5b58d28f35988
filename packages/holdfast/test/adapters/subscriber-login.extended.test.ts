/** The subscriber connection logs in with the options of the user's client, and not with its current state. */
import type { GlideClient } from '@valkey/valkey-glide';
import type { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import { eventually, newerServers, type RedisProcess, startServer } from '../../../testkit/src/index.ts';
import { recogniseClient } from '../../src/clients/index.ts';
import { Holdfast } from '../../src/index.ts';
import { clients } from '../suites/clients.ts';
import { glide } from '../suites/glide.ts';
import { PATIENT } from '../suites/timeouts.ts';
import { recorder } from './kinds.ts';

const LOGIN = { username: 'app', password: 'old' };
const addUser = (server: RedisProcess, ...rules: string[]) =>
  server.command('ACL', 'SETUSER', 'app', 'on', '>old', '~*', '&*', '+@all', ...rules);

test.concurrent.for(['ioredis 6', 'node-redis 6'] as const)(
  'after a change of password, the warning names a cure that works for %s',
  async (kind, { expect, onTestFinished }) => {
    await using server = await startServer();
    await addUser(server);
    const login = { ...LOGIN };
    const credentialsProvider = { type: 'async-credentials-provider', credentials: async () => login };
    const { client, end } = await clients[kind](
      { port: server.port },
      kind === 'ioredis 6' ? login : { credentialsProvider },
    );
    onTestFinished(end);
    await using holdfast = new Holdfast(client, { prefix: false, ...PATIENT });
    const warnings = new Map<string, string>();
    holdfast.on('warning', ({ code, message }) => warnings.set(code, message));
    await holdfast.lock('job').acquire();
    await server.command('ACL', 'SETUSER', 'app', 'resetpass', '>new');
    holdfast
      .lock('job')
      .acquire()
      .catch(() => {});
    expect(await eventually(() => warnings.get('HOLDFAST_NO_MESSAGES'))).toMatch(
      /WRONGPASS.*options\.password.*credentialsProvider/,
    );
    (kind === 'ioredis 6' ? (client as Redis).options : login).password = 'new';
    await eventually(async () => String(await server.command('PUBSUB', 'CHANNELS')) !== '');
  },
);

const binary = (await newerServers()).servers.find(
  ({ kind, version }) => kind === 'valkey' && Number.parseFloat(version) >= 9.1,
);

if (binary === undefined || glide === undefined) test.skip('NOT RUN: GLIDE on Valkey 9.1', () => {});
else
  describe('GLIDE on Valkey 9.1', () => {
    test.each<{ rule: string; databaseId?: number; select?: number; laterRule?: string }>([
      { rule: 'db=3', databaseId: 3 },
      { rule: 'db=3', select: 3 },
      { rule: 'db=3,4', databaseId: 3, select: 4 },
      { rule: '-select' },
      { rule: '+select', databaseId: 3, laterRule: '-select' },
      { rule: '-select', databaseId: 0 },
    ])('receives messages with %j', async ({ rule, databaseId, select, laterRule }) => {
      await using server = await startServer({ binary });
      await addUser(server, rule);
      const { client, end } = await clients.GLIDE(
        { port: server.port },
        { credentials: LOGIN, databaseId, requestTimeout: 30_000 },
      );
      onTestFinished(end);
      if (select !== undefined) await (client as GlideClient).select(select);
      if (laterRule !== undefined) await addUser(server, laterRule);
      const { log, events } = recorder();
      const subscriber = await recogniseClient(client).openSubscriber(events);
      onTestFinished(() => subscriber.close());
      await subscriber.subscribe('café');
      await server.command('PUBLISH', 'café', 'Zoë');
      expect(await eventually(() => log.messages[0])).toBe('café Zoë');
    });
  });
