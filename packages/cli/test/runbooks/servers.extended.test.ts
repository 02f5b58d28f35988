// @module-tag nightly
/** The procedures of operating.md for one server and for a quorum. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Holdfast } from 'holdfast';
import { describe, expect, test } from 'vitest';
import { clients } from '../../../holdfast/test/suites/clients.ts';
import { type RedisProcess, startServer } from '../../../testkit/src/index.ts';
import { Application, type Connect, DEFAULT_TTL_MS } from './application.ts';
import { codeOf, hasTools, run, shell } from './page.ts';

const OPTIONS = { skip: !hasTools(), concurrent: true, timeout: 240_000 };

describe('one server', OPTIONS, () => {
  test('a restart with persistence costs no lease and no call', async () => {
    await using server = await startServer({ appendonly: true });
    await using application = await Application.start((client) => clients[client](server));
    expect(await run('check persistence', { REDIS_URL: server.url })).toMatch(/yes$/);
    await server.restart();
    expect(await application.faultsAfterOneTtl()).toEqual([]);
  });

  test('without persistence, the count of holders reaches 0 although a semaphore is listed', async () => {
    await using server = await startServer();
    const variables = { REDIS_URL: server.url };
    const connect: Connect = (client) => clients[client](server);
    await using application = await Application.start(connect);
    expect(await run('check persistence', variables)).toMatch(/no$/);
    expect(Number(await run('count holders', variables))).toBeGreaterThanOrEqual(8);
    await application.stop();
    expect(await run('count holders', variables)).toBe('0');
    expect(await shell('holdfast ls --all --prefix lock', variables)).toContain('pool');
    await server.restart();
    await application.deploy(connect);
    expect(await application.faultsAfterOneTtl()).toEqual([]);
  });
});

describe('a quorum', OPTIONS, () => {
  const urlsOf = (nodes: RedisProcess[]) => ({ REDIS_URLS: nodes.map(({ url }) => url).join() });

  function connectTo(nodes: RedisProcess[]): Connect {
    return async (name) => {
      const made = await Promise.all(nodes.map((node) => clients[name](node)));
      return {
        client: made.map(({ client }) => client),
        end: async () => void (await Promise.all(made.map(({ end }) => end()))),
      };
    };
  }

  async function waitForLongestLease(nodes: RedisProcess[]): Promise<void> {
    const longest = Number(await run('find the longest lease', urlsOf(nodes)));
    expect(longest).toBeGreaterThanOrEqual(DEFAULT_TTL_MS);
    await sleep(longest);
  }

  test.for(['count holders', 'find the longest lease'] as const)(
    'the step "%s" fails without a result if its listing is incomplete',
    async (step) => {
      await using a = await startServer();
      await using b = await startServer();
      await using c = await startServer();
      const nodes = [a, b, c];
      const variables = { ...urlsOf(nodes), REDIS_URL: a.url };
      const setRule = (...rule: string[]) =>
        Promise.all(nodes.map((node) => node.command('ACL', 'SETUSER', 'default', ...rule)));
      async function expectNoResult(code: string) {
        expect(await shell(`{ ${code} } || true`, variables)).toBe('');
        await expect(shell(code, variables)).rejects.toThrow('incomplete list');
      }
      const { client, end } = await connectTo(nodes)('ioredis 6');
      const holdfast = new Holdfast(client as never, { prefix: 'lock', ttlMs: 3_600_000 });
      try {
        await holdfast.lock('visible').acquire();
        for (let i = 0; i < 10; i++) await holdfast.lock(`job:${i}`).acquire();
        expect(await run(step, variables)).not.toBe('');

        await expectNoResult(codeOf(step).replace('leases', 'leases --max-keys 5'));
        await setRule('resetkeys', '~*visible*', '~*holdfast:process:*');
        await expectNoResult(codeOf(step));
        // The scan finds every name, but the queues of some cannot be read.
        await setRule('~lock:job:?');
        await expectNoResult(codeOf(step));
      } finally {
        await setRule('allkeys');
        await holdfast.close();
        await end();
      }
    },
  );

  test.for(['restarting', 'emptying'])('%s each node in turn costs no lease and no call', async (work) => {
    await using a = await startServer({ appendonly: true });
    await using b = await startServer({ appendonly: true });
    await using c = await startServer({ appendonly: true });
    const nodes = [a, b, c];
    expect(await run('find the longest lease', urlsOf(nodes))).toBe('0');
    await using application = await Application.start(connectTo(nodes));
    for (const node of nodes) {
      await sleep(2 * DEFAULT_TTL_MS);
      if (work === 'emptying') {
        await node.kill9();
        for (const name of ['appendonlydir', 'appendonly.aof'])
          rmSync(join(node.dir, name), { recursive: true, force: true });
        await waitForLongestLease(nodes);
      }
      await node.restart();
      await run('check the quorum', urlsOf(nodes));
    }
    expect(await application.faultsAfterOneTtl()).toEqual([]);
  });

  test('moving a node to another address costs no lease and no call', async () => {
    await using a = await startServer();
    await using b = await startServer();
    await using c = await startServer();
    await using d = await startServer();
    await using application = await Application.start(connectTo([a, b, c]));
    await sleep(2 * DEFAULT_TTL_MS);
    await a.shutdown();
    await waitForLongestLease([a, b, c]);
    await application.deploy(connectTo([b, c, d]));
    expect(await application.faultsAfterOneTtl()).toEqual([]);
  });
});
