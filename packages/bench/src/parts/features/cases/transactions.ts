/** Commands that run only while the lock is held: `transact()` and `guard()`. */
import { type Case, roundsOf } from '../case.ts';
import { newName, times, under, withHoldfast, withRedisSemaphore } from '../sides.ts';

const reads = (count: number) => times(count, (i): [string, string] => ['get', `data:${i}`]);
const writes = (count: number) => times(count, (i): [string, string, string] => ['set', `data:${i}`, '1']);

const transact = (count: number): Case => ({
  name: `transact(), ${count} reads and writes`,
  peer: 'a Mutex, a pipeline, MULTI',
  ours: withHoldfast(
    (holdfast) => () =>
      holdfast.lock(newName()).transact(reads(count), (_, tx) => tx.write(...writes(count))),
  ),
  theirs: withRedisSemaphore(
    ({ Mutex }, redis) =>
      () =>
        under(new Mutex(redis, newName()), async () => {
          await redis.pipeline(reads(count)).exec();
          await redis.multi(writes(count)).exec();
        }),
  ),
});

export const TRANSACTIONS: readonly Case[] = [
  transact(2),
  { ...transact(200), size: roundsOf(10) },
  {
    name: 'guard(), 2 writes',
    peer: 'a Mutex, MULTI',
    ours: withHoldfast((holdfast) => () => holdfast.lock(newName()).use((lease) => lease.guard(writes(2)))),
    theirs: withRedisSemaphore(
      ({ Mutex }, redis) =>
        () =>
          under(new Mutex(redis, newName()), () => redis.multi(writes(2)).exec()),
    ),
  },
];
