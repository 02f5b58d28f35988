import { describe, expect, test } from 'vitest';
import { Holdfast, MemoryServer } from '../../src/index.ts';
import { sharedServer } from '../suites/shared-server.ts';
import { ioredis } from './support/instance.ts';
import { freshName } from './support/server.ts';

const server = sharedServer();

describe('the prefix', () => {
  test.each([undefined, {}, { prefix: undefined }, { ttlMs: 1_000 }])('is missing in %j', async (options) => {
    await using instance = ioredis(server.port);
    for (const client of [instance.client, [instance.client]])
      expect(() => new Holdfast(client, options as never)).toThrow(
        /^prefix: required.*prefix: false.*'lock'/,
      );
  });

  test.each([
    ['lock', 'lock:'],
    [false, ''],
  ] as const)('%j puts %j before the name', async (prefix, text) => {
    await using instance = ioredis(server.port, { prefix });
    const name = freshName();
    const exists = await instance.holdfast.lock(name).use(() => instance.client.exists(text + name));
    expect(exists).toBe(1);
  });

  test('is not needed in memory', async () => {
    const memory = new MemoryServer();
    await using one = new Holdfast(memory);
    await using other = Holdfast.inMemory({ server: memory });
    expect(await one.lock('job').use(() => other.lock('job').tryAcquire())).toBeUndefined();
  });
});
