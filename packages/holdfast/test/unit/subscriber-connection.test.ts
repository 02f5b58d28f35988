import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { SubscriberConnection } from '../../src/acquire/subscriber-connection.ts';

it('does not reconnect if it is closed while it refreshes a subscription', async () => {
  const noop = async () => {};
  const listen = vi.fn(async () => ({ subscribe: noop, unsubscribe: noop, close: noop }));
  const session = { clock: performance, limits: noop, inBackground: noop, store: { listen, probe: noop } };
  const connection = new SubscriberConnection(session as never, { subscribed: noop } as never);
  const target = { channel: 'grants', key: 'job' } as never;
  connection.listen(target);
  await nextTurn();
  expect(connection.isSubscribed('grants')).toBe(true);

  connection.refresh(target, performance.now());
  await connection.close();
  await nextTurn();
  expect(listen).toHaveBeenCalledOnce();
});
