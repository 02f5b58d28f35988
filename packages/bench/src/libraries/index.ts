/** All measured libraries and configurations. */

import { baseline, polling } from './baseline.ts';
import { type Contender, controlOf } from './contender.ts';
import { holdfast, holdfastOnOneServer, holdfastTurns, holdfastWithoutContext } from './holdfast.ts';
import { nodeRedisson } from './node-redisson.ts';
import { redisSemaphore, redisSemaphoreBest } from './redis-semaphore.ts';
import { redlockUniversal, redlockUniversalBest } from './redlock-universal.ts';
import { redlock4, redlock4Best } from './redlock4.ts';
import { redlock5, redlock5Best } from './redlock5.ts';
import { sesamecare, sesamecareBest } from './sesamecare.ts';
import { simpleRedisMutex, simpleRedisMutexBest } from './simple-redis-mutex.ts';

export const contenders: readonly Contender[] = [
  baseline,
  polling,
  holdfast,
  holdfastTurns,
  redlock4,
  redlock4Best,
  redlock5,
  redlock5Best,
  sesamecare,
  sesamecareBest,
  redisSemaphore,
  redisSemaphoreBest,
  redlockUniversal,
  redlockUniversalBest,
  nodeRedisson,
  simpleRedisMutex,
  simpleRedisMutexBest,
];

export const contenderOf = (id: string): Contender => {
  const found = [...contenders, holdfastWithoutContext, holdfastOnOneServer].find((one) => one.id === id);
  if (found === undefined) throw new Error(`unknown contender ${id}`);
  return found;
};

/** For contended workloads, where the baseline would throw. */
export const waiting = contenders.filter(({ id }) => id !== 'floor');
/** The same, but only the best configuration of each other library. */
export const bestConfigured = waiting.filter(({ id }) => !waiting.some((one) => one.id === `${id}-best`));
/** For uncontended workloads. */
export const withDefaults = contenders.filter(({ tuned }) => !tuned);
/** Holdfast twice, and the two libraries that it has drop-in replacements for. */
export const headliners: readonly Contender[] = [holdfast, redisSemaphore, controlOf(holdfast), redlock5];
