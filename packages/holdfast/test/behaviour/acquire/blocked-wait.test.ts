import { expect, test } from 'vitest';
import { controlled, serversForFile, stoppedClock } from '../support/controlled.ts';
import { freshName } from '../support/server.ts';

const server = serversForFile();

// node-redis writes a command at the end of the turn, so the server cannot reply during a block in that turn.
test.each([
  { blockedMs: 2_500, silentMs: 0, name: 'AcquireTimeoutError' },
  { blockedMs: 1_900, silentMs: 100, name: 'AcquireTimeoutError' },
  { blockedMs: 300, silentMs: 1_700, name: 'ConnectionError' },
])('a block of $blockedMs ms and $silentMs ms of silence end a wait with an $name', async (row) => {
  const clock = stoppedClock();
  const [{ holdfast, wire, idle }, other] = await Promise.all([controlled(server()), controlled(server())]);
  const { name } = await other.holdfast.lock(freshName()).acquire();
  const lease = await holdfast.lock(freshName()).acquire();
  const ended = holdfast
    .lock(name)
    .acquire({ waitMs: 2_000 })
    .catch((error) => error.name);
  // The waiter polls once it has subscribed.
  await (await wire.hold('acquire')).reply();
  await idle();
  void wire.hold('acquire');
  void wire.hold('release');
  lease.release().catch(() => {});
  clock.advance(row.blockedMs);
  await idle();
  clock.advance(row.silentMs);
  expect(await ended).toBe(row.name);
});
