import { setTimeout as sleep } from 'node:timers/promises';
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

test('an uneven link keeps the order of one connection, but lets another overtake it', {
  tags: ['extended'],
}, async () => {
  await using server = await startServer();
  await using link = await startLink(server.port, { minMs: 5, maxMs: 40 });
  const clients = await Promise.all(Array.from({ length: 30 }, () => connect('ioredis6', link.ports.lan)));
  for (const client of clients) onTestFinished(client.close);
  const all = clients.map(ioredisOf);
  const inOrder = all.map((_, i) => i + 1);

  const sentAt = performance.now();
  const arrivals = await Promise.all(
    all.map(async (redis) => {
      const arrival = await redis.incr('many connections');
      expect(performance.now() - sentAt).toBeGreaterThanOrEqual(10);
      return arrival;
    }),
  );
  expect(arrivals).not.toEqual(inOrder);

  const replies = [];
  for (const n of inOrder) {
    replies.push(all[0]?.rpush('one connection', n));
    // The pause makes each command a chunk of its own.
    await sleep(1);
  }
  await Promise.all(replies);
  expect(await server.command('LRANGE', 'one connection', 0, -1)).toEqual(inOrder.map(String));
});
