/**
 * What a program does with the client that it shares with Holdfast: an open MULTI, and a quit that does not
 * wait.
 */
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { describe, expect, test } from 'vitest';
import { Holdfast } from '../../../src/index.ts';
import { sharedServer } from '../../suites/shared-server.ts';
import { freshName } from '../support/server.ts';

const server = sharedServer();

interface OwnClient {
  readonly client: object;
  /** One command of the program itself. */
  send(...command: string[]): Promise<unknown>;
  quit(): Promise<unknown>;
}

const CLIENTS: Record<string, () => Promise<OwnClient>> = {
  async ioredis() {
    const client = new Redis({ port: server.port, host: '127.0.0.1' });
    await client.ping();
    return { client, send: (name = '', ...args) => client.call(name, ...args), quit: () => client.quit() };
  },
  async 'node-redis'() {
    const client = createClient({ socket: { port: server.port, host: '127.0.0.1' } });
    await client.connect();
    return { client, send: (...command) => client.sendCommand(command), quit: () => client.close() };
  },
};

describe.each(Object.keys(CLIENTS))('%s', (kind) => {
  const connect = () => (CLIENTS[kind] as () => Promise<OwnClient>)();

  test.each(['lock', 'semaphore'] as const)(
    'acquiring a %s inside an open MULTI fails, leaks nothing, and keeps existing leases',
    async (what) => {
      const own = await connect();
      const holdfast = new Holdfast(own.client, { prefix: false });
      const of = (name: string) =>
        what === 'lock' ? holdfast.lock(name) : holdfast.semaphore(name, { limit: 1 });
      const name = freshName(what);
      await (await of(name).acquire()).release();
      const held = await of(freshName(what)).acquire();
      await own.send('MULTI');
      const asked = of(name).tryAcquire();
      await expect(asked).rejects.toMatchObject({ name: 'ServerRefusedError', reply: 'QUEUED' });
      expect(await held.renew()).toBe('unknown');
      await own.send('EXEC');
      await using next = await of(name).acquire({ waitMs: 5_000 });
      expect(next.lost).toBeUndefined();
      expect(held.lost).toBeUndefined();
      expect(await held.renew()).toBe('renewed');
      expect(await held.release()).toBe('released');
      await next.release();
      await holdfast.close();
      await own.quit();
    },
  );

  test('an unawaited release completes before the client quits, even with an empty script cache', async () => {
    const own = await connect();
    const holdfast = new Holdfast(own.client, { prefix: false });
    const lease = await holdfast.lock(freshName()).acquire();
    await server.command('SCRIPT', 'FLUSH');
    const released = lease.release();
    await own.quit();
    expect(await released).toBe('released');
    expect(await server.command('EXISTS', lease.name)).toBe(0);
    await holdfast.close();
  });
});
