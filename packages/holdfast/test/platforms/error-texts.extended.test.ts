/** Servers word their errors differently, above all in scripts. Each text that we match, on a real one. */
import { once } from 'node:events';
import { mkdirSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { describe, test } from 'vitest';
import {
  eventually,
  newerServers,
  olderServers,
  type RedisProcess,
  startServer,
} from '../../../testkit/src/index.ts';
import { isKeyDenied } from '../../src/admin/keyspace.ts';
import { classify, isServerFull } from '../../src/failure/classify.ts';
import type { Holdfast } from '../../src/index.ts';
import { ioredis, KINDS, open } from '../behaviour/support/instance.ts';
import { PATIENT } from '../suites/timeouts.ts';

const [older, newer] = [await olderServers(), await newerServers()];
for (const { what, why } of [...older.missing, ...newer.missing])
  test.skip(`NOT RUN: ${what}: ${why}`, () => {});

const CHECKLIST = new URL('../../../../docs/start/before-production.md', import.meta.url);
const demote = (server: RedisProcess) => server.command('REPLICAOF', '127.0.0.1', server.port);
const set = (name: string, value: number) => (server: RedisProcess) =>
  server.command('CONFIG', 'SET', name, value);
const restrict =
  (...rules: string[]) =>
  (server: RedisProcess) =>
    server.command('ACL', 'SETUSER', 'default', ...rules);

const REFUSALS: [string, (server: RedisProcess) => unknown, RegExp][] = [
  ['a replica', demote, /^READONLY .*read-only replica/],
  ['too few replicas', set('min-replicas-to-write', 1), /^NOREPLICAS .*too few replicas/],
  ['no memory', set('maxmemory', 1), /^OOM .*out of memory/],
  ['no scripts', restrict('-@scripting'), /^NOPERM .*permission denied/],
  ['no writes', restrict('-@write'), /^NOPERM .*permission denied/],
  ['no keys', restrict('resetkeys'), /^NOPERM .*permission denied/],
  ['no TIME', restrict('-time'), /^NOPERM .*without \+time/],
  [
    'a failed save',
    async (server) => {
      await server.command('SET', 'data', 1);
      await server.command('CONFIG', 'SET', 'save', '3600 1');
      // A directory cannot be replaced by the snapshot.
      mkdirSync(`${server.dir}/dump.rdb`);
      await server.command('BGSAVE');
      await eventually(async () => /bgsave_status:err/.test(String(await server.command('INFO'))));
    },
    /^MISCONF .*cannot write to its disk/,
  ],
];

/** Of a call that is sent alone, and of three in a batch. */
async function refusalsOf(holdfast: Holdfast): Promise<string[]> {
  const refusalOf = (primitive: { tryAcquire(): Promise<unknown> }) =>
    primitive.tryAcquire().then(String, ({ reply, message }) => `${reply} ${message}`);
  const batch = [holdfast.lock('b'), holdfast.semaphore('c', { limit: 2 }), holdfast.readWrite('d').read];
  return [await refusalOf(holdfast.lock('a')), ...(await Promise.all(batch.map(refusalOf)))];
}

for (const binary of [...older.servers, ...newer.servers]) {
  const isExtreme = binary === older.servers[0] || binary === newer.servers.at(-1);
  describe.concurrent(binary.label, { tags: isExtreme ? [] : ['nightly'] }, () => {
    for (const kind of KINDS)
      test.for(REFUSALS)(`${kind} explains %s`, async ([state, change, expected], { expect, skip }) => {
        if (state === 'too few replicas' && older.servers.includes(binary))
          skip('not applicable: Redis 6 ignores min-replicas-to-write in scripts');
        await using server = await startServer({ binary });
        await using one = await open(server.port, { kind, commandTimeoutMs: 2_000 });
        await change(server);
        const refusals = await refusalsOf(one.holdfast);
        await Promise.all([one.end(), server.kill9()]);
        expect(refusals).toEqual(Array(4).fill(expect.stringMatching(expected)));
      });

    test('the errors of single commands are recognised', async ({ expect }) => {
      await using server = await startServer({ binary });
      await using one = await open(server.port);
      const failed = (...words: [string, ...string[]]) => server.command(...words).catch((error) => error);
      await server.command('LPUSH', 'list', 1);
      await expect(one.holdfast.lock('list').tryAcquire()).rejects.toMatchObject({ name: 'WrongTypeError' });
      expect(classify(await failed('EVALSHA', '0'.repeat(40), '0')).kind).toBe('no script');
      expect(classify(await failed('AUTH', 'nobody', 'wrong')).word).toBe('WRONGPASS');
      await restrict('resetkeys')(server);
      expect(isKeyDenied(await failed('GET', 'a'))).toBe(true);
      await restrict('allkeys', '-get')(server);
      expect(isKeyDenied(await failed('GET', 'a'))).toBe(false);
      await set('maxclients', 1)(server);
      const socket = connect(server.port, '127.0.0.1');
      const [reply] = await once(socket, 'data');
      socket.destroy();
      expect(isServerFull(new Error(String(reply)))).toBe(true);
    });

    test.for(['the checklist', 'the error'])(
      'the client of %s leaves a replica',
      async (source, { expect }) => {
        await using server = await startServer({ binary });
        await using plain = await open(server.port, { commandTimeoutMs: 2_000 });
        await demote(server);
        const text =
          source === 'the error'
            ? await plain.holdfast.lock('job').tryAcquire().then(String, String)
            : readFileSync(CHECKLIST, 'utf8');
        const reconnectOnError = new Function(`return ${/reconnectOnError: (.*?'\))/.exec(text)?.[1]}`)();
        await using one = ioredis(server.port, PATIENT, { reconnectOnError });
        const granted = one.holdfast.lock('job').use(() => 'held');
        await new Promise((resolve) => one.client.once('reconnecting', resolve));
        await server.command('REPLICAOF', 'NO', 'ONE');
        expect(await granted).toBe('held');
      },
    );
  });
}
