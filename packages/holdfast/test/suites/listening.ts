import { eventually, type RedisProcess } from '../../../testkit/src/index.ts';

/**
 * Whether the queue has exactly `count` waiters, all of them subscribed. A waiter joins the queue
 * immediately, while its subscriber connection may still be opening.
 */
export async function isWaitedIn(server: RedisProcess, queue: string, count: number): Promise<boolean> {
  if ((await server.command('ZCARD', queue)) !== count) return false;
  const members = ((await server.command('ZRANGE', queue, 0, -1)) as unknown[]).map(String);
  const channels = new Set(members.map((member) => / [pqrs] (.*)$/.exec(member)?.[1] ?? ''));
  channels.delete('');
  const counts = (await server.command('PUBSUB', 'NUMSUB', ...channels)) as unknown[];
  return counts.every((one, i) => i % 2 === 0 || Number(one) > 0);
}

/**
 * Waits until every waiter is past its first half second, during which a dead one briefly delays the others
 * (see lua/parts/lock/hand-off.lua).
 */
export function waitedForAWhile(server: RedisProcess, queue: string): Promise<unknown> {
  const isOver = async () => {
    const tickets = ((await server.command('ZRANGE', queue, 0, -1, 'WITHSCORES')) as unknown[])
      .map(Number)
      .filter((_, i) => i % 2 === 1);
    const [s, us] = ((await server.command('TIME')) as unknown[]).map(Number);
    return Number(s) * 1e6 + Number(us) - Math.max(...tickets) > 500_000;
  };
  return eventually(isOver, { what: 'all have waited for half a second' });
}
