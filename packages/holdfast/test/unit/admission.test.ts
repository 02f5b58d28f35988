import { expect, test } from 'vitest';
import { Admission } from '../../src/acquire/admission.ts';

/** An overloaded name with eight requests in flight, those of the callers 0 to 7. */
function overloaded() {
  const clock = { ms: 0, now: () => clock.ms };
  const admission = new Admission(clock);
  const sent: number[] = [];
  const replies: ((isQueueLong: boolean) => void)[] = [];
  const callers: { state: string }[] = [];
  const call = (count: number) => {
    for (let i = 0; i < count; i++) {
      const id = callers.length;
      const join = () => {
        sent.push(id);
        return new Promise<boolean>((resolve) => replies.push(resolve));
      };
      const caller = { state: 'new', join };
      callers.push(caller);
      admission.admit(caller);
    }
  };
  const reply = async (isQueueLong = true) => replies.shift()?.(isQueueLong);
  admission.gaveUp();
  call(8);
  sent.length = 0;
  return { clock, admission, sent, callers, call, reply };
}

test('holds nobody back while replies are quick', () => {
  const { clock, call, sent } = overloaded();
  clock.ms = 50;
  call(3);
  expect(sent).toEqual([8, 9, 10]);
});

test('gives three requests in four to the newest caller, and none to one that has given up', async () => {
  const { clock, call, sent, reply, callers } = overloaded();
  clock.ms = 51;
  call(10);
  expect(sent).toEqual([]);
  for (const id of [8, 16]) Object.assign(callers[id] ?? {}, { state: 'settled' });
  for (let i = 0; i < 5; i++) await reply();
  expect(sent).toEqual([17, 15, 14, 9, 13]);
});

test.for(['the queue is short', 'nobody has given up for 3 s'])(
  'lets all join in order when %s',
  async (why) => {
    const { clock, call, sent, reply, admission } = overloaded();
    clock.ms = 51;
    call(4);
    if (why !== 'the queue is short') clock.ms = 3_000;
    await reply(why !== 'the queue is short');
    expect([sent, admission.isOverloaded]).toEqual([[8, 9, 10, 11], false]);
  },
);
