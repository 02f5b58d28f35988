/** While a subscription is being replaced, a release drops all waiters of its process. */
import { expect, test } from 'vitest';
import { controlled, serversForFile, stoppedClock } from '../support/controlled.ts';
import { queued } from '../support/server.ts';

const server = serversForFile();

test('a waiter that misses an offer while its poll is in flight keeps its subscription', async () => {
  const clock = stoppedClock();
  const holder = await controlled(server());
  const { holdfast, wire, idle } = await controlled(server());
  const first = await holder.holdfast.lock('job').acquire();
  const waiting = holdfast.lock('job').use(() => 'served');
  await queued(server(), 'job', 1);
  await idle();

  const polling = wire.hold('acquire');
  clock.advance(3_000);
  const poll = await polling;
  await first.release();
  await idle();
  // The offer expires.
  await server().command('DEL', 'job');
  const second = await holder.holdfast.lock('job').acquire();
  await poll.reply();
  await idle();

  const commands = await server().command('INFO', 'commandstats');
  await second.release();
  expect(commands).not.toContain('cmdstat_unsubscribe');
  expect(await waiting).toBe('served');
});
