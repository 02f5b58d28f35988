/** A `DeadlockError` advises options that help, and only those that the rejected call accepts. */
import { EventEmitter, once } from 'node:events';
import { expect, test } from 'vitest';
import { eventually } from '../../../../testkit/src/index.ts';
import { type AcquireOptions, Holdfast } from '../../../src/index.ts';

const ignore = () => {};

test('a recursive singleFlight() is not told to set reentrant', async () => {
  await using holdfast = Holdfast.inMemory();
  const text = await holdfast.singleFlight('a', () => holdfast.singleFlight('a', ignore).catch(String));
  expect(text).toMatch(/^DeadlockError.*a name of its own.*within: \[\]/);
  expect(text).not.toContain('reentrant');
});

/** Like p-queue, it starts each task from the one before, and so in the async context of that one. */
function sharedQueue() {
  const waiting: (() => void)[] = [];
  const next = () => {
    waiting.shift();
    waiting[0]?.();
  };
  return <T>(task: () => Promise<T>) =>
    new Promise<T>((resolve, reject) => {
      if (waiting.push(() => task().then(resolve, reject).finally(next)) === 1) waiting[0]?.();
    });
}

/** A holder awaits a task of a shared queue. Another request's task comes next, and takes the same lock. */
async function behindHolder(reentrant: boolean, options?: AcquireOptions): Promise<string> {
  await using holdfast = Holdfast.inMemory({ waitMs: 60_000 });
  const lock = holdfast.lock('cart', { reentrant });
  const enqueue = sharedQueue();
  const events = new EventEmitter();
  let isHolderWorking = true;
  const queued = once(events, 'queued');
  const holder = lock.use(async () => {
    const task = enqueue(() => once(events, 'finish'));
    const leave = once(events, 'leave');
    events.emit('queued');
    await Promise.all([task, leave]);
    isHolderWorking = false;
  });
  await queued;
  const work = () => (isHolderWorking ? 'beside the holder' : 'alone');
  let outcome: string | undefined;
  const other = enqueue(async () => (outcome = await lock.use(work, options).catch(String)));
  events.emit('finish');
  await eventually(async () => outcome ?? (options && (await holdfast.inspect('cart')).queueLength > 0));
  events.emit('leave');
  await holder;
  return await other;
}

test("another request's task in a shared queue is told to pass within: []", async () => {
  expect(await behindHolder(false)).toMatch(
    /^DeadlockError.*; if [^;]*shared queue[^;]*, pass within: \[\]$/,
  );
});

test.each([
  { reentrant: false, options: { within: [] }, outcome: 'alone' },
  { reentrant: true, options: { within: [] }, outcome: 'alone' },
  { reentrant: true, options: undefined, outcome: 'beside the holder' },
])(
  'a task of a shared queue with $options runs $outcome (reentrant: $reentrant)',
  async ({ reentrant, options, outcome }) => {
    expect(await behindHolder(reentrant, options)).toBe(outcome);
  },
);

test('upgrade() is not told to pass within', async () => {
  await using holdfast = Holdfast.inMemory();
  const { read, upgradeable } = holdfast.readWrite('a');
  const text = await upgradeable.use((lease) =>
    read.use(() => lease.upgrade({ waitMs: 2_000 }).catch(String)),
  );
  expect(text).toMatch(/^DeadlockError/);
  expect(text).not.toContain('within');
});

test('lead() is told of neither option', async () => {
  await using holdfast = Holdfast.inMemory();
  const stop = new AbortController();
  holdfast.on('warning', ({ message }) => stop.abort(message));
  await holdfast.lock('a').use(() => holdfast.lead('a', ignore, { signal: stop.signal }));
  expect(stop.signal.reason).toContain('DeadlockError');
  expect(stop.signal.reason).not.toMatch(/within|reentrant/);
});
