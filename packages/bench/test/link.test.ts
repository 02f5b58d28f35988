import { startServer } from '@holdfast/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { connect, ioredisOf } from '../src/clients.ts';
import { startLink } from '../src/link/link.ts';

test('the link delays every command, and keeps their order', { tags: ['extended'] }, async () => {
  await using server = await startServer();
  await using link = await startLink(server.port, 20);
  const client = await connect('ioredis6', link.ports.lan);
  onTestFinished(client.close);
  const calls = Array.from({ length: 50 }, async (_, i) => {
    const sentAt = performance.now();
    expect(await ioredisOf(client).incr('counter')).toBe(i + 1);
    expect(performance.now() - sentAt).toBeGreaterThanOrEqual(20);
  });
  await Promise.all(calls);
});
