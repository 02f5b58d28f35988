/** How a wait ends in a long queue, with requests and replies that are held back, on a stopped clock. */
import { describe, expect, test } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import { LONG_QUEUE } from '../../../src/acquire/long-queue.ts';
import { AcquireTimeoutError, ClosedError } from '../../../src/index.ts';
import { controlled, serversForFile, stoppedClock, TTL } from '../support/controlled.ts';
import { freshName, queueKey } from '../support/server.ts';

const server = serversForFile();
const WAIT_MS = 500;

/** A waiter that has joined behind `LONG_QUEUE` others, which have left since. */
async function waiting() {
  const clock = stoppedClock();
  const instance = await controlled(server());
  const { holdfast, wire, idle } = instance;
  const name = freshName();
  const command = server().command.bind(server());
  await command('SET', name, 'hf1-other.process:1', 'PX', TTL);
  for (let i = 0; i < LONG_QUEUE; i++) await command('ZADD', queueKey(name), i, `hf1-${i} ${TTL} p none`);
  const abort = new AbortController();
  const acquiring = holdfast.lock(name).acquire({ waitMs: WAIT_MS, signal: abort.signal });
  let outcome: unknown = 'pending';
  const settled = acquiring.then(
    () => (outcome = 'granted'),
    (error: unknown) => (outcome = error),
  );
  // It polls once it has subscribed.
  await eventually(() => wire.sent('acquire').length > 1, { everyMs: 1 });
  await idle();
  await command('ZREMRANGEBYSCORE', queueKey(name), 0, LONG_QUEUE);
  const holderId = wire.sent('acquire')[0]?.[0];
  return {
    ...instance,
    clock,
    abort,
    settled,
    outcome: async () => idle().then(() => outcome),
    state: async () => [await command('GET', name), await command('ZCARD', queueKey(name))],
    /** A hand-off whose message has not arrived. */
    grant: () =>
      Promise.all([command('SET', name, `${holderId}:7`, 'PX', TTL), command('DEL', queueKey(name))]),
    async atLastRequest() {
      const held = wire.hold('acquire');
      clock.advance(WAIT_MS);
      return await held;
    },
  };
}

describe('a wait that times out in a long queue', () => {
  test('stays in the queue until its deadline, and leaves with one command', async () => {
    const { clock, outcome, state, wire, idle, settled } = await waiting();
    clock.advance(WAIT_MS - 1);
    expect([await outcome(), await state()]).toEqual(['pending', [expect.anything(), 1]]);
    const sent = wire.sent('acquire').length;
    clock.advance(1);
    await idle();
    clock.advance(0);
    expect(await settled).toBeInstanceOf(AcquireTimeoutError);
    expect(await state()).toEqual(['hf1-other.process:1', 0]);
    expect([wire.sent('acquire').length - sent, wire.sent('release').length]).toEqual([1, 0]);
  });

  test('takes a grant that crosses its last request, even if the message is lost', async () => {
    const { clock, atLastRequest, grant, outcome } = await waiting();
    const last = await atLastRequest();
    await grant();
    clock.advance(49);
    expect(await outcome()).toBe('pending');
    await last.reply();
    expect(await outcome()).toBe('granted');
  });

  test.for(['timeout', 'signal', 'close'] as const)(
    'leaves nothing behind if its last request is overtaken by a %s',
    async (end) => {
      const { clock, atLastRequest, grant, state, abort, holdfast, settled, idle } = await waiting();
      const last = await atLastRequest();
      await grant();
      await last.run();
      if (end === 'timeout') clock.advance(50);
      else if (end === 'signal') abort.abort(new RangeError('gone'));
      else void holdfast.close();
      const errors = { timeout: AcquireTimeoutError, signal: RangeError, close: ClosedError };
      expect(await settled).toBeInstanceOf(errors[end]);
      await last.reply();
      await idle();
      expect(await state()).toEqual([null, 0]);
    },
  );

  test('leaves the queue by a release if its last request is lost', async () => {
    const { clock, atLastRequest, state, settled } = await waiting();
    await atLastRequest();
    clock.advance(50);
    expect(await settled).toBeInstanceOf(AcquireTimeoutError);
    expect(await state()).toEqual(['hf1-other.process:1', 0]);
  });
});
