import { once } from 'node:events';
import { expect, test } from 'vitest';
import type { Lease } from '../../../src/index.ts';
import { controlled, serversForFile, stoppedClock, TTL } from '../support/controlled.ts';
import { recorded } from '../support/events.ts';
import { freshName } from '../support/server.ts';

const server = serversForFile();
const maxHoldMs = TTL / 2;
const forever = () => new Promise(() => {});

test('functions that keep running long after maxHoldMs cause one warning for each name', async () => {
  const clock = stoppedClock();
  const { holdfast, idle } = await controlled(server(), { maxHoldMs });
  const warnings = recorded(holdfast, 'warning');
  const permits = holdfast.semaphore('import', { limit: 2 });
  void permits.tryUse(forever);
  void permits.use(forever);
  void holdfast.all(['a', 'b']).transact([], forever);
  const stopsInTime = ({ signal }: Lease) => once(signal, 'abort');
  void holdfast.lock(freshName()).use(stopsInTime, { keepResult: true });
  await holdfast.lock(freshName()).acquire();
  await idle();
  clock.advance(maxHoldMs + 500);
  await idle();
  expect(warnings).toEqual([]);
  clock.advance(10 * maxHoldMs);
  expect(warnings.map(({ code, message }) => `${code} ${message.split(':')[0]}`).sort()).toEqual([
    'HOLDFAST_STILL_RUNNING lock "a"',
    'HOLDFAST_STILL_RUNNING semaphore "import"',
  ]);
});
