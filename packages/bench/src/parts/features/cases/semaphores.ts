import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Case, Side } from '../case.ts';
import {
  LIMIT,
  LONG_MS,
  newName,
  noWork,
  REDIS_SEMAPHORE,
  sameName,
  times,
  under,
  withHoldfast,
  withRedisSemaphore,
} from '../sides.ts';

type Work = () => Promise<void>;

const ours = (name: () => string, work: Work, slots = false): Side =>
  withHoldfast((holdfast) => () => holdfast.semaphore(name(), { limit: LIMIT, slots }).use(work));

const theirs = (name: () => string, work: Work): Side =>
  withRedisSemaphore(
    ({ Semaphore }, redis) =>
      () =>
        under(new Semaphore(redis, name(), LIMIT), work),
  );

/** Without an argument, which would be the result. */
const oneTurn: Work = () => nextTurn();

const LARGE = { limit: 5_000, held: 4_000 };

const mostlyHeld = (slots: boolean): Case => ({
  name: `semaphore, ${slots ? 'slots, ' : ''}4,000 of 5,000 held`,
  peer: REDIS_SEMAPHORE,
  keepsData: true,
  ours: withHoldfast(async (holdfast) => {
    const pool = holdfast.semaphore(sameName(), { limit: LARGE.limit, ttlMs: LONG_MS, slots });
    await Promise.all(times(LARGE.held, () => pool.acquire()));
    return () => pool.use(noWork);
  }),
  theirs: withRedisSemaphore(async ({ Semaphore }, redis) => {
    const permit = () => new Semaphore(redis, sameName(), LARGE.limit, { lockTimeout: LONG_MS });
    await Promise.all(times(LARGE.held, () => permit().acquire()));
    return () => under(permit(), noWork);
  }),
});

export const SEMAPHORES: readonly Case[] = [
  {
    name: 'semaphore, new name',
    peer: REDIS_SEMAPHORE,
    ours: ours(newName, noWork),
    theirs: theirs(newName, noWork),
  },
  {
    name: 'semaphore, one name',
    peer: REDIS_SEMAPHORE,
    ours: ours(sameName, noWork),
    theirs: theirs(sameName, noWork),
  },
  {
    name: 'semaphore, one name, 20 callers',
    peer: REDIS_SEMAPHORE,
    callers: 20,
    size: { calls: 1_000, warmUpRounds: 8, rounds: 10 },
    ours: ours(sameName, oneTurn),
    theirs: theirs(sameName, oneTurn),
  },
  {
    name: 'semaphore, 20 of 100 permits',
    peer: REDIS_SEMAPHORE,
    ours: withHoldfast(
      (holdfast) => () => holdfast.semaphore(sameName(), { limit: 100 }).use(noWork, { permits: 20 }),
    ),
    theirs: withRedisSemaphore(
      ({ MultiSemaphore }, redis) =>
        () =>
          under(new MultiSemaphore(redis, sameName(), 100, 20), noWork),
    ),
  },
  mostlyHeld(false),
  {
    name: 'semaphore, slots',
    peer: REDIS_SEMAPHORE,
    ours: ours(sameName, noWork, true),
    theirs: theirs(sameName, noWork),
  },
  mostlyHeld(true),
];
